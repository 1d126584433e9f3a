package doctor

import "github.com/seckill/reconciler/internal/config"

// fastPass notes what a chosen fencer.first_look costs. The shop may want that margin, so it is no warning.
func fastPass(c config.Fencer) []Row {
	r := &rows{area: AreaDaemon}

	switch {
	case c.FastPass():
	case c.EarlyCheck == 0:
		r.note("fast pass", "fencer.first_look is 0, so refused units and lost messages wait until their reservations expire. Remove the setting to recover them within seconds")
	default:
		r.note("fast pass", "fencer.first_look is set, so refused units and lost messages wait for "+config.FormatDuration(c.EarlyCheck)+
			" and up to 20 seconds more. Remove the setting to recover them within seconds")
	}

	return r.list
}
