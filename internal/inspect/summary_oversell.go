package inspect

import (
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// The summary speaks of overselling only if a sold unit has a second buyer or is on sale again. The catalogue decides
// that by kind and cause. These are the cases that depend on the sale's state.

// riskOfAllocation judges buckets that do not add up to their version's total. Only a surplus can be oversold.
func (f *facts) riskOfAllocation(id reservation.VersionID) texts.Risk {
	var surplus, buckets int64
	for i, s := range f.Scopes {
		if s.Scope.VersionID() != id {
			continue
		}
		b := f.Snapshots[i]
		if b.Err != nil || !b.Configured() {
			return texts.Oversell // a surplus cannot be ruled out
		}
		surplus, buckets = surplus+b.Initial-(s.Initial+s.Added-s.Withdrawn), buckets+1
	}
	switch {
	case surplus > 0 || buckets == 0:
		return texts.Oversell
	case surplus < 0:
		return texts.StockHeld
	default:
		return texts.Unguarded
	}
}

// excuseRebuilds does not count the orders that a rebuild has yet to restore. Their buckets cannot sell until then.
func (f *facts) excuseRebuilds() {
	rebuilding := map[reservation.Scope]bool{}
	for _, s := range f.Scopes {
		if s.Rebuilding {
			rebuilding[s.Scope] = true
		}
	}
	for i, d := range f.drifts {
		if rebuilding[d.Scope] {
			f.drifts[i].WithoutUnit = 0
		}
	}
}
