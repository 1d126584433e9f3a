//go:build integration

package scale_test

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stock/sales"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// Buyers are out from a roll's first change of Redis until its end.
func TestARollKeepsBuyersOutForFewRoundTrips(t *testing.T) {
	s := newShop(t)
	const skus, most = 200, 150
	s.reserve(s.create(skus, 1), "sold", 2, ordered...)
	tripsBefore := sync.OnceValue(s.trips.Load)
	s.writing.AddHook(beforePipeline{call: func() { tripsBefore() }})
	rolled, err := s.services().Sales.Roll(t.Context(), sales.Roll{ActivityID: s.activity}, "test", "a new day")
	s.must(err)
	for _, r := range rolled {
		if !r.Open || r.Sold != 2 || r.Left != 998 {
			t.Fatalf("%+v", r)
		}
	}
	trips := s.trips.Load() - tripsBefore()
	if t.Logf("%d round trips for %d SKUs", trips, len(rolled)); len(rolled) != skus || trips == 0 || trips > most {
		t.Errorf("want at most %d for %d", most, skus)
	}
}

func TestARollOfAnOwnStockTableSharesItsRoundTrips(t *testing.T) {
	s := newShop(t)
	const skus = 200
	scopes := s.create(skus, 1)
	s.reserve(scopes, "sold", 97, ordered...)
	sold := map[string]int64{} // it differs between SKUs, so that none can get another's numbers unnoticed
	for i, scope := range scopes {
		s.reserve(scopes[i:i+1], "more", i%7, ordered...)
		sold[scope.SKUID] = int64(97 + i%7)
	}
	s.returned(scopes)
	s.exec(`ALTER TABLE shop.stock RENAME TO quota; ANALYZE`)
	roll := func(opens bool) {
		rolled, err := s.services().Sales.Roll(t.Context(), sales.Roll{ActivityID: s.activity, Buckets: 2}, "test", "a new day")
		s.must(err)
		for _, r := range rolled {
			if len(rolled) != skus || r.Open != opens || r.Sold != sold[r.SKUID] || r.Left != 1000-r.Sold {
				t.Fatalf("of %d SKUs: %+v, want %d sold", len(rolled), r, sold[r.SKUID])
			}
		}
	}
	s.wantEach("the first step", skus, 12.5, func() { roll(false) })
	s.exec(`INSERT INTO shop.quota (activity_id, sku_id, activity_version, total) SELECT activity_id, sku_id, 2, total - sold FROM shop.quota;
		UPDATE shop.quota SET total = sold WHERE activity_version = 1`)
	s.wantEach("the last step", skus, 2.5, func() { roll(true) })
}

func TestOneUnreadableSKUDoesNotFailThoseBeforeIt(t *testing.T) {
	s := newShop(t)
	scopes := s.create(3, 1)
	s.reserve(scopes, "sold", 2, ordered...)
	s.exec(`DROP VIEW seckill.stock_evidence; CREATE VIEW seckill.stock_evidence AS
		SELECT activity_id, sku_id, activity_version, total / (sku_id <> 's2')::int AS total, sold FROM shop.stock`)
	var asks []stockcount.OfferAsk
	for _, scope := range scopes {
		asks = append(asks, stockcount.OfferAsk{VersionID: scope.VersionID()})
	}
	counter := stockcount.Counter{Registry: s.postgres.Registry, Stocks: s.redis, Orders: s.postgres}
	offers, err := counter.Offers(t.Context(), asks...)
	s.must(err)
	for i, o := range offers {
		if readable := i < 2; (o.Unread == nil) != readable || readable && o.Buckets[0].Unheld != 998 {
			t.Errorf("%s: %+v", asks[i].VersionID, o)
		}
	}
}

// rolledOnce is a shop whose SKUs have sold 2 units in version 1, and offer the other 998 in version 2.
func rolledOnce(t *testing.T, skus int) (*shop, []sales.RolledSKU) {
	t.Helper()
	s := newShop(t)
	s.reserve(s.create(skus, 1), "sold", 2, ordered...)
	rolled, err := s.services().Sales.Roll(t.Context(), sales.Roll{ActivityID: s.activity}, "test", "a new day")
	s.must(err)
	return s, rolled
}

func TestLeftoversShareTheirRoundTrips(t *testing.T) {
	const skus = 60
	s, _ := rolledOnce(t, skus)
	s.exec(`UPDATE shop.orders SET status = 'CANCELLED' WHERE order_id LIKE '%-0'; UPDATE shop.stock SET sold = 1 WHERE activity_version = 1`)
	s.wantEach("the leftovers", skus, 0.18, func() {
		found, err := s.postgres.Leftovers(t.Context())
		s.must(err)
		if len(found) != skus || slices.ContainsFunc(found, func(l pgstore.Leftover) bool { return l.Units != 1 || l.Unproven != 0 }) {
			t.Errorf("want a cancelled order's unit for each of %d SKUs: %+v", skus, found)
		}
	})
}

func TestRepaidSKUsShareTheRoundTripsOfARoll(t *testing.T) {
	const skus = 60
	s, first := rolledOnce(t, skus)
	// Version 2 has repaid a unit, which its row still shows.
	s.exec(`UPDATE seckill.scope_allocation SET allocated = total, total = 0 WHERE activity_version = 2;
		UPDATE seckill.scope SET withdrawn = 1 WHERE activity_version = 2;
		INSERT INTO seckill.stock_supply (activity_id, sku_id, activity_version, bucket_id, supply_id, amount, booked, state, request_id, reason, created_by, kind)
		SELECT activity_id, sku_id, 2, 0, 'repaid-' || sku_id, -1, 1, 'DONE', 'repaid', '', 'test', 'carried' FROM seckill.scope WHERE activity_version = 2`)
	var steps []pgstore.RollStep
	for _, r := range first {
		old := reservation.VersionID{ActivityID: s.activity, SKUID: r.SKUID, Version: 2}
		steps = append(steps, pgstore.RollStep{VersionID: old, To: 3, Registration: func(left int64) (reservation.Version, []reservation.Bucket) {
			now := time.Now().Truncate(time.Second)
			next := reservation.Version{VersionID: old, Total: left, Buckets: 1, StartsAt: now, EndsAt: now.Add(time.Hour), RetentionUntil: now.Add(sales.DefaultRetention)}
			next.Version = 3
			return next, []reservation.Bucket{{Initial: left}}
		}})
	}
	s.must(s.postgres.Registry.BeginRoll(t.Context(), steps))
	s.wantEach("moving the stock", skus, 0.32, func() {
		rolled, err := s.postgres.RollReferenceStock(t.Context(), steps, "test", "a new day")
		s.must(err)
		if len(rolled) != skus || slices.ContainsFunc(rolled, func(r pgstore.Rolled) bool { return r != pgstore.Rolled{Left: 997, Doubtful: 1} }) {
			t.Errorf("want the repaid unit left out for each of %d SKUs: %+v", skus, rolled)
		}
	})
}

func TestStockLayoutsShareTheirRoundTrips(t *testing.T) {
	s := newShop(t)
	const skus = 200
	s.reserve(s.create(skus, 1), "sold", 2, ordered...)
	manager := s.services().Sales
	rolled, err := manager.Roll(t.Context(), sales.Roll{ActivityID: s.activity, Prepare: true}, "test", "a new day")
	s.must(err)
	// The same state in a shop whose own table has one row for each SKU.
	s.exec(`DELETE FROM seckill.reference_version; DELETE FROM shop.stock WHERE activity_version = 2; UPDATE shop.stock SET total = 1000;
		UPDATE seckill.scope_allocation SET stock_layout = NULL, closed_total = 1000, closed_sold = 2 WHERE activity_version = 1`)
	var opening []reservation.VersionID
	for _, r := range rolled {
		opening = append(opening, reservation.VersionID{ActivityID: s.activity, SKUID: r.SKUID, Version: r.To})
	}
	var chains []pgstore.RolledChain
	s.wantEach("recording and reading the layouts", skus, 0.21, func() {
		s.must(errOf(s.postgres.RecordLayouts(t.Context(), opening)))
		chains, err = s.postgres.CountedOwnStockChains(t.Context(), s.activity, "")
		s.must(err)
	})
	if len(chains) != skus {
		t.Fatalf("%d chains, want %d", len(chains), skus)
	}
	for _, c := range chains {
		if c.Layout() != ledger.SharedLayout || c.Active() != 2 {
			t.Fatalf("%s is %s with %d orders", c.Newest, c.Layout(), c.Active())
		}
	}
}

// beforePipeline is a hook of Redis that makes a call before each pipeline.
type beforePipeline struct{ call func() }

func (beforePipeline) DialHook(next redis.DialHook) redis.DialHook          { return next }
func (beforePipeline) ProcessHook(next redis.ProcessHook) redis.ProcessHook { return next }

func (h beforePipeline) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		h.call()
		return next(ctx, cmds)
	}
}
