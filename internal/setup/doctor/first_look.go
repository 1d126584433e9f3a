package doctor

import (
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/reservation"
)

// firstLook notes what fencer.first_look costs, if buyers can notice it. The shop may want that margin, so it is no warning.
func firstLook(p reservation.Policy) []Row {
	r := &rows{area: AreaDaemon}

	switch {
	case !p.RecoversEarly():
		r.note("early recovery", "fencer.first_look is 0, so refused units and lost messages wait until their reservations expire. Remove the setting to recover them within seconds")
	case p.FirstLook >= time.Second:
		r.note("early recovery", "fencer.first_look makes refused units and lost messages wait for at least "+config.FormatDuration(p.FirstLook)+
			". Remove the setting to recover them within seconds")
	}

	return r.list
}
