package reconcile

import (
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/counting"
)

// skusAtOnce is how many SKUs share their round trips and a snapshot of the orders.
const skusAtOnce = 10

// readTogether reads those SKUs of a group that are at rest, as most of a registry are. One that moves or has a
// problem is left untouched, to be read alone.
// A failed group does not count against [Options.Patience], since the read that follows it does.
func (r *run) readTogether(ctx context.Context, group []*skuReading) []*skuReading {
	if needs := r.reader.needs; r.groupFailed || r.round > 1 || len(group) == 1 || !needs.config || !needs.orders || !needs.allOrders {
		return nil
	}
	read, ok := r.reader.readAtRest(ctx, group)
	r.groupFailed = !ok
	return read
}

// readAtRest does what [reader.read] does, for those SKUs that are at rest. ok is false if something failed.
func (r *reader) readAtRest(ctx context.Context, group []*skuReading) (read []*skuReading, ok bool) {
	group = slices.DeleteFunc(slices.Clone(group), func(k *skuReading) bool {
		return slices.ContainsFunc(k.Scopes, func(s *scopeReading) bool { return !s.Full || s.Failed() })
	})
	drafts, counts, skus := make([]skuReading, len(group)), make([]*counting.SKUReading, len(group)), make([]SKU, len(group))
	for i, k := range group {
		drafts[i] = k.draft()
		counts[i], skus[i] = drafts[i].SKUReading, k.SKU
	}
	scopes := counting.ScopesOf(counts)
	failed := func() bool { return slices.ContainsFunc(scopes, (*scopeReading).Failed) }
	if r.ReadAuthority(ctx, &counting.SKUReading{Scopes: scopes}); failed() {
		return nil, false
	}
	r.ReadFields(ctx, scopes)
	for i, reply := range r.Stocks.Unregistered(ctx, skus) {
		drafts[i].takeUnregistered(reply)
		r.readBooks(ctx, &drafts[i])
	}
	exact, err := r.CountAtRest(ctx, counts)
	for i, k := range group {
		if slices.Contains(exact, counts[i]) {
			*k, read = drafts[i], append(read, k)
			k.noteSoldCompared(k.Scopes)
		}
	}
	return read, err == nil && !failed()
}

// draft copies a reading that has not begun.
func (k *skuReading) draft() skuReading {
	draft := counting.NewReading(k.SKU)
	for _, s := range k.Scopes {
		draft.Add(new(*s))
	}
	return skuReading{SKUReading: draft}
}
