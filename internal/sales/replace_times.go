package sales

import (
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/stores"
)

// keepingFractions leaves a SKU's start or end unchanged if it is typed as pages and commands show it, to the second.
// A start that was created as +2h may be 23:51:09.006, which 23:51:09 is not meant to move.
func keepingFractions(specs []Spec, old []stores.LiveBucket) []Spec {
	bySKU := map[string]stores.LiveBucket{}
	for _, b := range old {
		bySKU[b.Scope.SKUID] = b
	}

	keep := func(typed, exact time.Time) time.Time {
		if typed.Equal(exact.Truncate(time.Second)) {
			return exact
		}

		return typed
	}

	specs = slices.Clone(specs)
	for i, s := range specs {
		specs[i].StartsAt = keep(s.StartsAt, bySKU[s.SKUID].StartsAt)
		specs[i].EndsAt = keep(s.EndsAt, bySKU[s.SKUID].EndsAt)
	}

	return specs
}
