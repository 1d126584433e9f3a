package reconcile

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/counting"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// skuReading is what one round read of a SKU: the counts of its scopes, its strays in Redis and its transfers.
type skuReading struct {
	*counting.SKUReading

	returns, repairs bool // returns are on; the run may repair

	wantsStrays  bool                // this round searches for strays
	versionsRead bool                // Redis was searched for unregistered versions
	unregistered []reservation.Scope // versions that Redis holds and that are not registered

	books      map[int64]transfer.Books // of the versions that have transfers, by number
	unread     map[int64]bool           // versions whose transfers could not be read
	stuckAfter time.Duration            // for how long a pair of transfers may be unequal
}

type scopeReading = counting.ScopeReading

// straysRead reports whether both sides were searched for strays: versions and buckets that the registry
// lacks.
func (k *skuReading) straysRead() bool { return k.OrdersRead && k.versionsRead }

// straysIncomplete reports a failed search for strays under the SKU's newest version.
func (k *skuReading) straysIncomplete() Incomplete {
	name := Scope{ActivityID: k.SKU.ActivityID, SKUID: k.SKU.SKUID}
	for _, v := range k.SKU.Versions {
		name.Version = max(name.Version, v.Number)
	}
	return Incomplete{
		Source: k.StraysUnread.Source, Scope: &name, ofSKU: true,
		Reason: oneLine(fmt.Sprintf("cannot search a:%s:s:%s for unregistered scopes: %s", name.ActivityID, name.SKUID, k.StraysUnread.Reason)),
	}
}

// reader reads what the quick checks need.
type reader struct {
	*counting.Counter
	needs needs

	transfers  *transfer.Reader // nil: no transfers are read
	stuckAfter time.Duration
	journalled map[skuName][]transfer.Version // the versions that have transfers, as the round began
	journalErr error                          // why they could not be listed
}

func (r *Reconciler) reader(n needs, o Options) *reader {
	counter := r.counter()
	counter.Batch, counter.Tries, counter.Sold = o.Batch, o.Tries, n.sold
	return &reader{Counter: counter, needs: n, transfers: r.Transfers, stuckAfter: orDefault(o.StuckAfter, defaultStuckAfter)}
}

// read fills the readings of a group of SKUs, which share the round trips. Errors go into the scopes' failures.
func (r *reader) read(ctx context.Context, g group) {
	if !r.ReadAuthority(ctx, g.counts()...) {
		return
	}
	full := g.where(func(s *scopeReading) bool { return s.Full })
	if r.needs.config {
		r.ReadFields(ctx, full)
	}
	r.readBooks(ctx, g)
	// Scopes with missing fields are not compared, but the report shows what is left of their stock.
	r.ReadStocks(ctx, g.where(func(s *scopeReading) bool { return s.Sibling || len(s.Missing) > 0 }))
	if !r.needs.orders {
		r.ReadStocks(ctx, counting.Readable(full))
	}
	r.readUnregistered(ctx, g)
	var asks []counting.Ask
	for _, k := range g {
		ask := counting.Ask{SKU: k.SKUReading, Strays: k.wantsStrays}
		if r.needs.orders {
			ask.Scopes = k.where(func(s *scopeReading) bool { return s.Full })
		}
		if ask.Strays || len(ask.Scopes) > 0 {
			asks = append(asks, ask)
		}
	}
	r.Count(ctx, asks...)
	for _, k := range g {
		k.noteSoldCompared()
	}
}

// readUnregistered notes the versions that Redis holds and the registry lacks, as after a restore of PostgreSQL.
func (r *reader) readUnregistered(ctx context.Context, g group) {
	g = slices.DeleteFunc(slices.Clone(g), func(k *skuReading) bool { return !k.wantsStrays })
	if len(g) == 0 {
		return
	}
	skus := make([]SKU, len(g))
	for i, k := range g {
		skus[i] = k.SKU
	}
	for i, reply := range r.Stocks.Unregistered(ctx, skus) {
		g[i].unregistered, g[i].versionsRead = reply.Scopes, reply.Err == nil
		if reply.Err != nil {
			g[i].FailStrays(SourceRedis, reply.Err)
		}
	}
}

func (k *skuReading) noteSoldCompared() {
	compared := k.soldCompared()
	for _, s := range k.Scopes {
		s.SoldCompared = s.Full && compared
	}
}

func (k *skuReading) where(keep func(*scopeReading) bool) []*scopeReading {
	return slices.DeleteFunc(slices.Clone(k.Scopes), func(s *scopeReading) bool { return !keep(s) })
}

type skuName struct{ activityID, skuID string }

func nameOf(sku SKU) skuName { return skuName{sku.ActivityID, sku.SKUID} }
