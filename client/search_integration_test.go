//go:build integration

package client_test

import (
	"testing"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/devstack/saletest"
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
