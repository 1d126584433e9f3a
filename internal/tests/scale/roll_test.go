//go:build integration

package scale_test

import (
	"context"
	"sync"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/sales"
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
