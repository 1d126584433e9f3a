package redisstore_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/seckill/reconciler/internal/devstack/saletest"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/redisstore"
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
