//go:build integration

package reconcile_test

import (
	"maps"
	"testing"

	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// If a reservation has one order, that order's number counts, whatever number the claim or the hash has.
func TestTheOrdersNumberCounts(t *testing.T) {
	s := one(t, 1)
	unchanged := s.reserve(6) // if most numbers differed, the view would be in doubt and none overwritten
	s.order(unchanged...)
	s.finish(unchanged...)
	all := s.reserve(6)
	s.order(all...)
	s.finish(all[:3]...)
	paid, unseen, madeAgain, undecided, releasing, unnoted := all[0], all[1], all[2], all[3], all[4], all[5]
	s.advance([]booking{releasing}, reservation.StatusReleasePending)
	for _, b := range all[:5] {
		s.do("hset", reservation.DefaultKeyspace.Reservation(b.scope, b.id), "order_id", "o-"+b.id)
	}

	const renumber = `UPDATE shop.orders SET order_id = 'ORD-' || reservation_id WHERE reservation_id = ANY ($1)`
	s.exec(renumber, []string{paid.id, undecided.id, releasing.id})
	s.unguarded(renumber, []string{unseen.id, unnoted.id}) // as under the triggers of an earlier release
	// A failover loses order and claim, and the message is delivered again.
	s.unguarded(`DELETE FROM seckill.reservation_claim WHERE reservation_id = $1`, madeAgain.id)
	s.exec(`WITH lost AS (DELETE FROM shop.orders WHERE reservation_id = $1 RETURNING *)
		INSERT INTO shop.orders SELECT 'ORD-' || reservation_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id FROM lost`, madeAgain.id)

	found := s.run(s.deep())
	if tasks := found.Tasks(nil); len(tasks) > 0 || found.Summary[reconcile.CheckOrderRenumbered] != len(all) {
		t.Errorf("tasks %+v, findings %+v", tasks, found.Findings)
	}
	o := s.deep()
	o.Repair = approved()
	s.run(o)
	clean(t, s, "after one repair")
	for i, b := range all {
		hash := s.stocks.MemberStates(t.Context(), []stockcount.MemberQuery{{Scope: b.scope, ID: b.id}})[0].Reservation
		records, err := s.orders.Records(t.Context(), []string{b.id})
		if err != nil {
			t.Fatal(err)
		}
		if claim := records[b.id].Claim; hash.Status != reservation.StatusOrderCreated || hash.OrderID != "ORD-"+b.id || claim.OrderID != hash.OrderID {
			t.Errorf("reservation %d: %s with order %s, claim %+v", i, hash.Status, hash.OrderID, claim)
		}
	}
}

// The daemon may mark an order before the shop has numbered it.
func TestAnEmptyNumberIsFilledFromTheOrder(t *testing.T) {
	s := one(t, 1)
	all := s.reserve(5)
	s.order(all...)
	s.finish(all...)

	for _, b := range all {
		s.do("hset", reservation.DefaultKeyspace.Reservation(b.scope, b.id), "order_id", "")
	}

	s.unguarded(`UPDATE shop.orders SET order_id = 'ORD-' || reservation_id`) // the claims keep the first numbers
	s.unguarded(`DELETE FROM shop.orders WHERE reservation_id = $1`, all[0].id)

	o := s.deep()
	o.Repair = approved()
	s.run(o)

	for i, b := range all {
		want := "ORD-" + b.id
		if i == 0 {
			want = ""
		}

		hash := s.stocks.MemberStates(t.Context(), []stockcount.MemberQuery{{Scope: b.scope, ID: b.id}})[0].Reservation
		if hash.OrderID != want {
			t.Errorf("reservation %d has the number %q, want %q", i, hash.OrderID, want)
		}
	}
}

// A consumer may mark every order without its number.
func TestEmptyNumbersFloodNoReportAndDelayNoRepair(t *testing.T) {
	s := one(t, 1)
	unnumbered := s.reserve(9)
	s.order(unnumbered...)
	s.finish(unnumbered...)

	for _, b := range unnumbered {
		s.do("hset", reservation.DefaultKeyspace.Reservation(b.scope, b.id), "order_id", "")
	}

	if found := s.run(s.deep()); len(found.Findings) > 0 {
		t.Errorf("a run without repairs lists %+v", found.Findings)
	}

	behind := s.reserve(3)
	s.order(behind...)

	const limit = 4

	o := s.deep()
	o.Repair = approved()
	o.Repair.Max = limit

	for run, want := range []map[string]int{
		{reconcile.CheckStatusBehind: 3, reconcile.CheckOrderRenumbered: 1},
		{reconcile.CheckOrderRenumbered: 4},
		{reconcile.CheckOrderRenumbered: 4},
		{},
	} {
		report := s.run(o)
		done := map[string]int{}

		for _, f := range report.Findings {
			if f.Repair.State == reconcile.RepairStateDone {
				done[f.Check]++
			}
		}

		if left := report.Summary[reconcile.CheckOrderRenumbered]; !maps.Equal(done, want) || left > limit {
			t.Errorf("run %d repairs %v and lists %d more, want %v", run, done, left, want)
		}
	}
}

func TestAHeldVersionsEmptyNumbersDelayNoOtherVersions(t *testing.T) {
	s := one(t, 1)
	sales := []*sale{s, s.beside(func(scope *reservation.Scope) { scope.SKUID = "other" })}

	const limit = 2

	for _, each := range sales {
		unnumbered := each.reserve(3 * limit)
		each.order(unnumbered...)
		each.finish(unnumbered...)

		for _, b := range unnumbered {
			s.do("hset", reservation.DefaultKeyspace.Reservation(b.scope, b.id), "order_id", "")
		}
	}

	o := s.deep()
	o.Repair = approved()
	o.Repair.Max = limit

	for i, held := range sales { // in turn, because either may be walked first
		s.exec(`UPDATE seckill.scope SET held_at = NULL, held_by = NULL, held_reason = NULL`)

		if err := s.orders.Registry.HoldScopes(t.Context(), held.scopes, "test", "test"); err != nil {
			t.Fatal(err)
		}

		report := s.run(o)
		done := map[string]int{}

		for _, f := range report.Findings {
			if f.Repair.State == reconcile.RepairStateDone {
				done[f.Scope.SKUID]++
			}
		}

		want := map[string]int{sales[1-i].scopes[0].SKUID: limit}
		if left := report.Summary[reconcile.CheckOrderRenumbered]; !maps.Equal(done, want) || left > len(sales)*limit {
			t.Errorf("the run repairs %v, want %v; it lists %d more", done, want, left)
		}
	}
}
