package reconcile

import (
	"fmt"
	"slices"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// oversoldVersions finds the chains that have more active orders than units. The finding goes to the newest selected
// version, where stock can still be added.
func oversoldVersions(k *skuReading) (out []contradiction) {
	judged := map[int64]bool{} // by the last version of each chain
	for _, v := range slices.Backward(k.SKU.Versions) {
		chain := k.Chain(v.Number)
		if len(chain) == 0 || judged[chain.Last().Number] || !k.isSelected(v) || k.isAbandoned(v) {
			continue
		}
		judged[chain.Last().Number] = true
		chain.Find(v.Number).Units = k.total(v)
		if at := k.bestSelling(v); at != nil && chain.Room() < 0 {
			c := oversold(chain, at)
			c.noTask = slices.ContainsFunc(k.SKU.Versions, func(later stockcount.Version) bool {
				return later.Number == chain.Last().Number && !k.isSelected(later)
			})
			out = append(out, c)
		}
	}
	return out
}

func (k *skuReading) isSelected(v stockcount.Version) bool {
	return slices.ContainsFunc(v.Buckets, func(b reservation.Bucket) bool { return k.selects(k.SKU.Scope(v, b)) })
}

func (k *skuReading) isAbandoned(v stockcount.Version) bool {
	return !slices.ContainsFunc(v.Buckets, func(b reservation.Bucket) bool {
		s := k.ByName[k.SKU.Scope(v, b)]
		return s == nil || !s.Abandoned
	})
}

// bestSelling returns the bucket that sold most beyond its part, or nil unless every bucket was counted or is abandoned.
func (k *skuReading) bestSelling(v stockcount.Version) (at *scopeReading) {
	if int64(len(v.Buckets)) != v.Count {
		return nil
	}
	for _, b := range v.Buckets {
		switch s := k.ByName[k.SKU.Scope(v, b)]; {
		case s != nil && s.Abandoned:
		case s == nil || !s.Full || !s.Counted || s.Failed():
			return nil
		case at == nil || s.Active-k.expected(v, b) > at.Active-k.expected(v, at.Bucket):
			at = s
		}
	}
	return at
}

func oversold(chain ledger.Chain, at *scopeReading) contradiction {
	of := fmt.Sprintf("version %d, which has", chain[0].Number)
	if len(chain) > 1 {
		of = fmt.Sprintf("versions %d to %d, which rolls have joined and which have", chain[0].Number, chain.Last().Number)
	}
	return contradiction{
		check: CheckOversold, scope: at.Scope, cause: "active", lo: -chain.Room(), hi: -chain.Room(), covered: coveredExcessOf(chain),
		message: fmt.Sprintf("%d active orders of %s %d units", chain.Active(), of, chain.Stock()),
		pg:      map[string]any{"active": chain.Active(), "allocated": chain.Stock()},
	}
}

// coveredExcess is an oversale whose goods the shop has, provided that late payments explain it.
type coveredExcess struct{ quota, orders, paidAfterRolls int64 }

func coveredExcessOf(chain ledger.Chain) *coveredExcess {
	if !chain.CoversExcess() {
		return nil
	}

	return &coveredExcess{quota: chain.Stock(), orders: -chain.Room(), paidAfterRolls: chain.PaidAfterRolls()}
}

// affected is how many things a finding adds to its task's count: for an oversold version, the orders beyond its units.
func (f *Finding) affected() int {
	active, _ := f.Evidence.Postgres["active"].(int64)
	units, _ := f.Evidence.Postgres["allocated"].(int64)
	if f.Check != CheckOversold || active <= units {
		return 1
	}

	return int(active - units)
}
