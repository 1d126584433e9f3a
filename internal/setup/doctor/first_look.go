package doctor

import (
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/reservation"
)

// firstLook notes what a chosen fencer.first_look costs. The shop may want that margin, so it is no warning.
func firstLook(p reservation.Policy) []Row {
	r := &rows{area: AreaDaemon}

	switch {
	case p.FollowsHints():
	case p.FirstLook == 0:
		r.note("early recovery", "fencer.first_look is 0, so refused units and lost messages wait until their reservations expire. Remove the setting to recover them within seconds")
	default:
		r.note("early recovery", "fencer.first_look is set, so refused units and lost messages wait for "+config.FormatDuration(p.FirstLook)+
			" and up to 20 seconds more. Remove the setting to recover them within seconds")
	}

	return r.list
}
