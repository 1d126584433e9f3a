package stores

import (
	"context"
	"testing"

	"github.com/seckill/reconciler/internal/devstack/saletest"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/internal/pgstore"
)

// PostgreSQL was swapped while the daemon ran: what it knows by name is the server
// before. From the next check on it reads and keeps the sighting under the name
// that the next process will look for.
func TestAfterASwapTheSightingIsUnderTheNewName(t *testing.T) {
	t.Parallel()
	stack := stacktest.Shared(t)
	store, clients := saletest.Store(t, saletest.Redis(stack.Redis().Addr()), stacktest.Patience)
	url := stacktest.LoginURL(t, stack, stacktest.Database(t, stack), "seckill_daemon")
	process := func(name string) *identity {
		t.Helper()
		postgres, err := pgstore.Open(t.Context(), saletest.Postgres(url))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(postgres.Close)
		return &identity{postgres: postgres, redis: store, name: name}
	}

	before := "1/" + stacktest.Scope(t).ActivityID
	if err := store.SetSighting(t.Context(), before, "", "1,1,5"); err != nil {
		t.Fatal(err)
	}
	swapped := process(before)
	met, err := swapped.postgres.Standing(t.Context(), store, nil)
	if err != nil {
		t.Fatal(err)
	}
	name := met.Name
	t.Cleanup(func() {
		for _, server := range []string{before, name} {
			clients.Mutating.Del(context.WithoutCancel(t.Context()), "seckill:reconciler:postgres:"+server)
		}
	})
	if halted, err := swapped.check(t.Context()); err != nil || !halted {
		t.Fatalf("the swap: halted %v, %v", halted, err)
	}
	first, err := store.Sighting(t.Context(), name)
	if err != nil || first == "" {
		t.Fatalf("under the new name %q is kept, %v", first, err)
	}
	if _, err := swapped.check(t.Context()); err != nil {
		t.Fatal(err)
	}
	if later, err := store.Sighting(t.Context(), name); err != nil || later == first {
		t.Errorf("the next check keeps %q, %v; want a later sighting than %q", later, err, first)
	}
	if old, err := store.Sighting(t.Context(), before); err != nil || old != first {
		t.Errorf("under the name before %q is kept, %v; want %q", old, err, first)
	}
}
