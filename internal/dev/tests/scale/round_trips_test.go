//go:build integration

package scale_test

import (
	"testing"

	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

var ordered = []reservation.Status{reservation.StatusEnqueued, reservation.StatusOrderCreated}

func (s *shop) compare(o reconcile.Options, scopes int) {
	s.t.Helper()
	r, err := s.services().NewReconciler().Run(s.t.Context(), o)
	s.must(err)
	if r.Verdict != reconcile.VerdictConsistent || len(r.Scopes) != scopes {
		s.t.Fatalf("%s over %d scopes, want %d: %+v %+v", r.Verdict, len(r.Scopes), scopes, r.Findings, r.Incomplete)
	}
}

func TestManySKUsShareTheirRoundTrips(t *testing.T) {
	s := newShop(t)
	const n = 150
	var scopes []reservation.Scope
	s.wantEach("sale create", n, 2, func() { scopes = s.create(n, 1) })
	quick := func() { s.compare(reconcile.Options{}, n) }
	s.reserve(scopes, "sold", 1, ordered...)
	s.wantEach("quick comparison", n, 0.5, quick)
	s.returned(scopes)
	s.reserve(scopes, "waits", 1, reservation.StatusEnqueued)
	s.wantEach("quick comparison, with cancelled and undecided ones", n, 0.5, quick)
	s.wantEach("status with returns", n, 0.5, func() {
		s.must(s.services().Reseller.Look(t.Context(), reservation.Selection{}).Err)
	})
	s.exec(`ALTER TABLE shop.orders ALTER activity_version DROP NOT NULL; UPDATE shop.orders SET activity_version = NULL`)
	s.exec(`ALTER TABLE seckill.reservation_claim DISABLE TRIGGER guard_row; UPDATE seckill.reservation_claim SET activity_version = NULL`)
	s.wantEach("quick comparison, with orders that name no version", n, 0.5, quick)
	s.exec(`UPDATE shop.orders SET activity_version = 1`)
	s.skus = 0
	s.wantEach("sale create of the next version", n, 2, func() { s.create(n, 2) })
}

func TestADeepReconciliationOfSmallScopes(t *testing.T) {
	s := newShop(t)
	const n = 40
	s.reserve(s.create(n, 1), "sold", 100, ordered...)
	s.wantEach("deep comparison", n, 5.3, func() { s.compare(reconcile.Options{Deep: true}, n) })
}
