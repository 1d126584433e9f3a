package reconcile

import (
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/seckill/reconciler/reconcile/stockcount"
)

// group is SKUs that share their round trips and a snapshot of the orders.
type group []*skuReading

// A group ends when it reaches one of these. The units bound its orders, and so how long the snapshot is held.
const (
	groupSKUs   = 200
	groupScopes = 1000
	groupUnits  = 1_000_000
)

// inGroups keeps the order of the SKUs.
func inGroups(all []*skuReading) iter.Seq[group] {
	return func(yield func(group) bool) {
		var first, scopes int
		var units int64
		for i, k := range all {
			for _, s := range k.Scopes {
				scopes, units = scopes+1, units+s.Bucket.Initial
			}
			if next := i + 1; next == len(all) || next-first == groupSKUs || scopes >= groupScopes || units >= groupUnits {
				if !yield(all[first:next]) {
					return
				}
				first, scopes, units = next, 0, 0
			}
		}
	}
}

func (g group) where(keep func(*scopeReading) bool) (scopes []*scopeReading) {
	for _, k := range g {
		scopes = append(scopes, k.where(keep)...)
	}
	return scopes
}

func (g group) counts() []*stockcount.SKUReading {
	counts := make([]*stockcount.SKUReading, len(g))
	for i, k := range g {
		counts[i] = k.SKUReading
	}
	return counts
}

// unread copies readings that have not begun.
func (g group) unread() group {
	copies := make(group, len(g))
	for i, k := range g {
		copies[i] = new(*k)
		copies[i].SKUReading = stockcount.NewReading(k.SKU)
		for _, s := range k.Scopes {
			copies[i].Add(new(*s))
		}
	}
	return copies
}

// giveUp makes the SKUs incomplete without reading them.
func (g group) giveUp(why error) {
	for _, k := range g {
		stockcount.FailAll(k.Scopes, SourceTime, why)
		k.FailUnregistered(SourceTime, why)
	}
}

var errNotTried = errors.New("not tried: reading the scopes before it took too long and failed")

// readGroup reads the SKUs together. One statement that fails ends the snapshot of all, so those that PostgreSQL
// has failed are read again alone: one SKU never stops the others.
func (r *run) readGroup(ctx context.Context, g group) {
	if r.lost > r.options.Patience {
		g.giveUp(errNotTried)
		return
	}
	fresh, begin := g.unread(), time.Now()
	r.reader.read(ctx, g)
	if len(g) > 1 && ctx.Err() == nil && slices.ContainsFunc(g, (*skuReading).FailedInPostgres) {
		for i, k := range g {
			if k.FailedInPostgres() {
				g[i] = fresh[i]
				r.readGroup(ctx, g[i:i+1])
			}
		}
	} else if !slices.ContainsFunc(g, (*skuReading).partlyRead) {
		r.lost += time.Since(begin)
	}
}

func (k *skuReading) partlyRead() bool {
	return k.unregisteredRead() || slices.ContainsFunc(k.Scopes, func(s *scopeReading) bool { return s.Full && !s.Failed() })
}
