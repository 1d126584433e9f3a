//go:build integration

package scale_test

import (
	"context"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/ledger"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/stores/pgstore"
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
	s.wantEach("recording and reading the layouts", skus, 0.1, func() {
		s.must(s.postgres.RecordLayouts(t.Context(), opening))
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
