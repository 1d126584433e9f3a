package reconcile

import (
	"fmt"
	"slices"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// oversoldVersions finds the versions that have more active orders than their quota.
func oversoldVersions(k *skuReading) (out []contradiction) {
	for _, version := range k.SKU.Versions {
		if c, found := k.oversoldWithoutRedis(version); found {
			out = append(out, c)
		}

		v, counted := k.Counted(version, k.total(version))
		if !counted || v.Excess() == 0 || !k.isSelected(version) {
			continue
		}

		if at := k.bestSelling(version); at != nil {
			out = append(out, oversold(at.Scope, v))
		}
	}
	return out
}

func oversold(at reservation.Scope, v ledger.Version) contradiction {
	return contradiction{
		check: CheckOversold, scope: at, cause: "active", lo: v.Excess(), hi: v.Excess(),
		message: fmt.Sprintf("%d active orders of version %d, which has %d units", v.Active, v.Number, v.Quota),
		pg:      map[string]any{"active": v.Active, "allocated": v.Quota},
	}
}

func (k *skuReading) isSelected(v stockcount.Version) bool {
	return slices.ContainsFunc(v.Buckets, func(b reservation.Bucket) bool { return k.selects(k.SKU.Scope(v, b)) })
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

// affected is how many things a finding adds to its task's count: for an oversold version, the orders beyond its units.
func (f *Finding) affected() int {
	active, _ := f.Evidence.Postgres["active"].(int64)
	units, _ := f.Evidence.Postgres["allocated"].(int64)
	if f.Check != CheckOversold || active <= units {
		return 1
	}

	return int(active - units)
}
