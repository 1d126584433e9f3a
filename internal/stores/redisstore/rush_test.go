package redisstore_test

import (
	"context"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/devstack/saletest"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

func TestARushReadsTheSameInSmallerPages(t *testing.T) {
	t.Parallel()
	const n = 600
	store, _ := saletest.Store(t, saletest.Redis(stacktest.Shared(t).Redis().Addr()), stacktest.Patience)
	scope := stacktest.Scope(t)
	saletest.Provision(t, store.Writer(), scope, n)
	sale{t: t, store: store}.reserve(scope, n)
	read := func(rush bool) (members []reservation.Member, pages int) {
		store.YieldTo(redisstore.Busy(rush))
		scanned := map[string]bool{}
		for cursor := (reconcile.Cursor{}); !cursor.End; pages++ {
			page := store.ExpiryPages(t.Context(), []reconcile.PageRequest{{Scope: scope, Cursor: cursor, Limit: n / 2}})[0]
			if cursor = page.Cursor; page.Err != nil {
				t.Fatal(page.Err)
			}
			for _, id := range page.IDs {
				scanned[id] = true
			}
		}
		due := store.Pages(t.Context(), []pass.PageRequest{{Scope: scope, Index: reservation.SendPending, All: true, Limit: n}})[0]
		if len(scanned) != n || len(due.Members) != n {
			t.Fatalf("rush %t: scanned %d and read %d of %d: %v", rush, len(scanned), len(due.Members), n, due.Err)
		}
		return due.Members, pages
	}
	calm, few := read(false)
	rushed, many := read(true)
	if diff := cmp.Diff(calm, rushed); diff != "" || many <= few {
		t.Errorf("%d pages, and %d in a rush; -calm +rush:\n%s", few, many, diff)
	}
}

// What reads every scope would keep buyers waiting in a shop that has many.
func TestARushReadsScopesInSmallPortions(t *testing.T) {
	t.Parallel()
	store, clients := saletest.Store(t, saletest.Redis(stacktest.Shared(t).Redis().Addr()), stacktest.Patience)
	scopes := newBuckets(t, 40)
	saletest.Provision(t, store.Writer(), scopes[0], slices.Repeat([]int64{10}, len(scopes))...)
	sale{t: t, store: store}.reserve(scopes[39], 2)
	var sizes []int
	clients.Reading.AddHook(stacktest.AroundPipelines(func(_ context.Context, cmds []redis.Cmder, send func() error) error {
		sizes = append(sizes, len(cmds))
		return send()
	}))
	for name, read := range map[string]func() any{
		"Snapshots":     func() any { return store.Snapshots(t.Context(), scopes) },
		"Purchases":     func() any { return store.Purchases(t.Context(), scopes) },
		"Notes":         func() any { return store.Notes(t.Context(), scopes) },
		"MissingFields": func() any { return store.MissingFields(t.Context(), scopes) },
	} {
		store.YieldTo(redisstore.Busy(false))
		calm := read()
		store.YieldTo(redisstore.Busy(true))
		sizes = nil
		if diff := cmp.Diff(calm, read(), cmpopts.IgnoreFields(lua.SnapshotReply{}, "TimeMS")); diff != "" || sizes[0] > 8 {
			t.Errorf("%s: round trips of %v commands; -calm +rush:\n%s", name, sizes, diff)
		}
	}
}
