package inspect

import (
	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile"
)

// doubtfulUnits warns of the units that the ledger holds back on a guess. They have no task, because an approval must not
// put them on sale without a count.
func (f *facts) doubtfulUnits() (all []Problem) {
	for _, d := range f.Rolled.Doubts {
		all = append(all, Problem{
			Title:   in(texts.Say("problem.doubtful", "n", d.Units), d.Version),
			Step:    texts.Say("problem.doubtful_step", "units", d.Units, "version", d.Version.Version, "flags", texts.VersionFlags(d.Version), "serial", d.Serial),
			Path:    salePath(d.Version),
			kind:    reconcile.CheckOffersTooFew,
			version: d.Version,
			risk:    taskkind.StockHeld,
			count:   d.Units,
		})
	}
	return all
}
