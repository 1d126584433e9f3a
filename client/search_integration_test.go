//go:build integration

package client_test

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/devstack/saletest"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/reservation"
)

// Every gateway starts when Redis has no key of the activity left.
func TestLookupTellsAnExpiredSaleFromALostOne(t *testing.T) {
	t.Parallel()
	s := shopOn(t, "standalone", 2, 10)
	exec := func(sql string) {
		t.Helper()
		_, err := s.owner.Exec(t.Context(), sql)
		s.must(err)
	}
	exec(`GRANT SELECT ON seckill.reservation_claim, seckill.order_evidence TO seckill_consumer`)
	activity := client.Activity{ID: s.ActivityID, Key: []byte("key")}
	s.Secret = activity.Secret(s.Version)
	next := s.Sale
	next.Version, next.Secret = s.Version+1, activity.Secret(s.Version+1)
	for _, version := range []int64{s.Version, next.Version} {
		saletest.Register(t, s.owner.Config().ConnString(), reservation.Scope{ActivityID: s.ActivityID, SKUID: s.SKUID, Version: version}, 5, 5)
	}
	won := s.accept(s.gateway(s.rdb, client.Options{}), "ann")
	_, err := s.order(reservation.NewOrderMessage(won.Reservation), "o-1")
	s.must(err)
	s.lose(s.Sale, "ann")
	s.must(s.rdb.Del(t.Context(), s.metaKey(0), s.metaKey(1)).Err())

	want := func(when string, others client.State) {
		t.Helper()
		fromRedis, _ := s.redisCatalog()
		for name, source := range map[string]client.ScopeSource{
			"listed": s.catalog(0, s.Sale), "undecided": s.catalog(0, s.Sale, next), "from Redis": fromRedis,
		} {
			g := s.gatewayOf(s.rdb, source, client.Options{Orders: s.consumer})
			s.wantLookup(g, "bob", others, when, name)
			s.wantLookup(g, "ann", client.StateOrderCreated, when, name)
		}
	}
	want("lost", unknown)
	exec(`UPDATE seckill.scope SET starts_at = now() - '9 days'::interval, ends_at = now() - '8 days'::interval, retention_until = now() - '1 day'::interval`)
	want("expired", nothing)

	fromRedis, _ := s.redisCatalog()
	_, err = s.gatewayOf(s.rdb, fromRedis, client.Options{Orders: s.consumer}).
		Lookup(t.Context(), client.Query{ActivityID: s.ActivityID, SKUID: "unregistered", UserID: "bob", RequestID: "q-bob"})
	busy(t, err, client.KindScopeUnknown)

	exec(`DROP FUNCTION seckill.sku_versions`)
	s.wantLookup(s.gateway(s.rdb, client.Options{Orders: s.consumer}), "bob", unknown, "an older schema")
}

// slowRegistry counts the queries of the registry, and holds them until open is closed.
type slowRegistry struct {
	client.Querier

	queries atomic.Int64
	open    chan struct{}
}

func (r *slowRegistry) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	if strings.Contains(sql, "sku_versions") {
		r.queries.Add(1)
		select {
		case <-r.open:
		case <-ctx.Done():
		}
	}
	return r.Querier.Query(ctx, sql, args...)
}

func TestPollsOfALostSaleShareAFreshReadOfTheRegistry(t *testing.T) {
	t.Parallel()
	s := shopOn(t, "standalone", 2, 10)
	scope := reservation.Scope{ActivityID: s.ActivityID, SKUID: s.SKUID, Version: s.Version}
	saletest.Register(t, s.owner.Config().ConnString(), scope, 5, 5)
	s.must(s.rdb.Del(t.Context(), s.metaKey(0), s.metaKey(1)).Err())
	catalog, _ := s.redisCatalog()
	registry := &slowRegistry{Querier: s.owner, open: make(chan struct{})}
	g := s.gatewayOf(s.rdb, catalog, client.Options{Orders: registry, Timeout: stacktest.Patience})

	var first, others sync.WaitGroup
	first.Go(func() { s.wantLookup(g, "bob", unknown, "lost") })
	stacktest.Await(t, "the first query", func() bool { return registry.queries.Load() > 0 })
	impatient, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	for i := range 10 {
		others.Go(func() {
			found, err := g.Lookup(impatient, client.Query{ActivityID: s.ActivityID, SKUID: s.SKUID, UserID: user(i), RequestID: "q"})
			if got := heard(found.State, err); got != unknown {
				t.Errorf("without the registry, the lookup says %s", got)
			}
		})
	}
	others.Wait()
	if n := registry.queries.Load(); n != 1 {
		t.Errorf("%d concurrent queries of the registry, want 1", n)
	}
	close(registry.open)
	first.Wait()

	// The next poll must see a version that was registered meanwhile.
	activity, next := client.Activity{ID: s.ActivityID, Key: []byte("key")}, s.Sale
	next.Version, next.Secret = s.Version+1, activity.Secret(s.Version+1)
	scope.Version = next.Version
	saletest.Register(t, s.owner.Config().ConnString(), scope, 5, 5)
	s.provision(next, 10)
	won := s.accept(s.gatewayOf(s.rdb, s.catalog(next.Version, next), client.Options{}), "ann")
	s.wantLookup(g, won.Request.UserID, client.StateQueued, "after a roll")
}

// A shop switches to the catalog that reads Redis at a roll, so it derives other ids for the old version.
func TestWinnerIsFoundUnderAnotherSecret(t *testing.T) {
	t.Parallel()
	s := rolledShopOn(t, "cluster")
	for _, state := range []client.State{client.StateQueued, client.StateOrderCreated, client.StateReleased} {
		buyer, old := s.newBuyer(), s.versions[0]
		won := s.reach(0, buyer, state)
		old.Secret = []byte("a derived secret")
		g := s.gatewayOf(s.rdb, s.catalog(s.versions[1].Version, old, s.versions[1]), client.Options{Orders: s.owner})
		s.wantLookup(g, buyer, state)
		if r := s.wantRetry(g, buyer, state); r.ReservationID != won.ReservationID {
			t.Errorf("%s: reservation %s, want %s", state, r.ReservationID, won.ReservationID)
		}
	}
}
