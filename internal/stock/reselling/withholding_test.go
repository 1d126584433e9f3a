package reselling_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/reconcile"
)

// This is the table of docs/operate/stock.md.
func TestRedisOffersTheQuotaAsFarAsTheShopHasIt(t *testing.T) {
	t.Parallel()

	for name, columns := range map[string]string{"counter": counterColumns, "free": freeColumn} {
		t.Run(name, func(t *testing.T) {
			s := newWarehouse(t, 100, 100, columns)
			buyers := s.sell(60)
			s.want(s.twice(), "", 40)

			s.orderRegularly(3)
			s.want(s.twice(), "", 37)

			s.cancel(buyers[:10]...)
			s.sql(`UPDATE shop.warehouse SET goods = goods - 1`)
			s.want(s.twice(), "returned=9 shop_has_fewer=1", 46)

			s.refund(buyers[10:30]...) // the view is wrong
			s.want(s.twice(), "shop_has_fewer=21", 46)
			s.equal("the tasks", append(kindsAndCauses(s.configuredRepair()), s.openTasks()), []string{""})

			s.setStatus("PAID", 0, buyers[10:30])
			s.sql(`UPDATE shop.warehouse SET goods = goods + 100`)
			s.want(s.twice(), "returned=1", 50)
			s.equal("the journal", s.adjustments(), "")
			s.wantClean()
		})
	}
}

// The row shows the goods of lost orders as free. If the sale sold them, those orders could not be recreated.
func TestTheGoodsOfLostOrdersStayOffSale(t *testing.T) {
	s := newWarehouse(t, 20, 20, freeColumn)
	buyers := s.sell(10)
	s.orderRegularly(6)
	s.want(s.twice(), "", 4)

	s.unguarded(`DELETE FROM seckill.reservation_claim WHERE reservation_id IN ('` + strings.Join(buyers[:3], "', '") + `')`)
	s.sql(`WITH lost AS (DELETE FROM shop.orders WHERE order_id = ANY ($1)) UPDATE shop.stock SET sold = sold - 3`, buyers[:3])
	s.sql(`INSERT INTO seckill.manual_task (kind, cause, count, state) VALUES ('postgres_changed', 'timeline_changed', 1, 'resolved')`)
	s.sql(`INSERT INTO seckill.reconcile_run (run_id, mode, started_at, started_by, verdict) VALUES ('by hand', 'deep', now(), 'test', 'drift')`)
	s.want(s.twice(), "", 4) // before they have a task

	s.must(s.postgres.ReportTasks(t.Context(), s.compare(reconcile.Options{Deep: true}).Tasks(nil)))
	s.want(s.twice(), "", 4)

	s.orderRegularly(2)
	s.want(s.twice(), "", 2)

	s.cancel(buyers[3:8]...)
	s.want(s.twice(), "returned=5", 7)

	s.must(s.postgres.NoteLostOrdersKnown(t.Context(), 0))
	s.sql(`INSERT INTO seckill.audit_log (actor, action, scope, subject, detail)
		SELECT 'test', 'repair_started', scope, unnest($1::text[]), jsonb_build_object('kind', kind, 'action', 'resend')
		FROM seckill.manual_task WHERE kind = 'order_created_without_order'`, buyers[:3])
	s.sql(`UPDATE seckill.manual_task SET state = 'resolved' WHERE kind = 'order_created_without_order'`)
	s.want(s.twice(), "", 7) // while their resent messages wait for the consumer
}

// The quota is 20, and the warehouse has 10. Of the first version's 4 orders, PostgreSQL loses 3.
func TestTheGoodsOfAnEarlierVersionsLostOrdersStayOffSale(t *testing.T) {
	for form, columns := range map[string]string{"a counter": counterColumns, "free units": freeColumn} {
		t.Run(form, func(t *testing.T) {
			s := newWarehouse(t, 20, 10, columns)
			s.want(s.twice(), "", 10)

			buyers := s.sell(4)
			s.scope = s.roll()
			s.want(s.twice(), "", 6)

			s.unguarded(`DELETE FROM seckill.reservation_claim WHERE reservation_id IN ('` + strings.Join(buyers[:3], "', '") + `')`)
			s.sql(`WITH lost AS (DELETE FROM shop.orders WHERE order_id = ANY ($1)) UPDATE shop.stock SET sold = sold - 3 WHERE sold > 0`, buyers[:3])
			s.sql(`INSERT INTO seckill.manual_task (kind, cause, count, state) VALUES ('postgres_changed', 'timeline_changed', 1, 'resolved')`)
			s.want(s.twice(), "", 6) // before they have a task

			quick := s.compare(reconcile.Options{})
			s.equal("the lost orders that a quick run finds", quick.Summary[reconcile.CheckOrderCreatedWithoutOrder], 3)
			s.must(s.postgres.ReportTasks(t.Context(), quick.Tasks(nil)))
			s.must(s.postgres.NoteLostOrdersKnown(t.Context(), 0))
			s.want(s.twice(), "", 6)

			s.sql(`UPDATE shop.warehouse SET goods = goods + 2`)
			s.want(s.twice(), "", 8)
		})
	}
}

// The warehouse has 10, and all 3 orders of the first round are lost. The next round's quota of 10 alone shows no shortage.
func TestTheNextRoundLeavesLostOrdersTheirGoods(t *testing.T) {
	s := newWarehouse(t, 10, 10, freeColumn)
	buyers := s.sell(3)

	s.unguarded(`DELETE FROM seckill.reservation_claim`)
	s.sql(`WITH lost AS (DELETE FROM shop.orders WHERE order_id = ANY ($1)) UPDATE shop.stock SET sold = 0`, buyers)
	s.must(s.postgres.ReportTasks(t.Context(), s.compare(reconcile.Options{Deep: true}).Tasks(nil)))

	s.startNextRound(0, 10)
	s.want(s.twice(), "", 7)
}

// A deleted order looks like a lost one until a reconciliation has told them apart.
func TestResellingWaitsForTheTasksAfterAFailover(t *testing.T) {
	s := newWarehouse(t, 20, 100, freeColumn)
	buyers := s.sell(10)
	s.want(s.twice(), "", 10)

	s.sql(`WITH archived AS (DELETE FROM shop.orders WHERE order_id = $1) UPDATE shop.stock SET sold = sold - 1`, buyers[0])
	s.sql(`INSERT INTO seckill.manual_task (kind, cause, count, state) VALUES ('postgres_changed', 'timeline_changed', 1, 'resolved')`)
	s.cancel(buyers[1:3]...)

	s.must(s.postgres.NoteLostOrdersKnown(t.Context(), time.Hour))
	s.want(s.twice(), "grace=2", 10)

	s.must(s.postgres.NoteLostOrdersKnown(t.Context(), 0))
	s.want(s.twice(), "returned=2", 12)
}

func TestARefundedOrderKeepsItsUnitUntilTheRestock(t *testing.T) {
	s := newSelling(t, 4)
	buyers := s.sell(4)
	s.settings.Returns.Grace = time.Hour
	s.refund(buyers[0])
	s.cancel(buyers[1:3]...)
	s.want(s.sweep(), "grace=2 shop_has_fewer=1", 0)

	s.job.Age(time.Hour)
	s.want(s.sweep(), "returned=2 shop_has_fewer=1", 2)
	s.settings.Returns.Grace = time.Millisecond
	s.want(s.reseller().Twice(t.Context()), "shop_has_fewer=1", 2)
	s.equal("the tasks", append(kindsAndCauses(s.configuredRepair()), s.openTasks()), []string{""})

	s.sql(`UPDATE shop.stock SET sold = sold - 1`) // the parcel is back
	s.want(s.twice(), "returned=1", 3)
	s.equal("the journal, and the shop's total", []string{s.adjustments(), s.shopTotals()}, []string{"", "4"})
	s.wantClean()
}

// The room appears when the order's own grace is long over.
func TestRoomMustLastForTheGrace(t *testing.T) {
	s := newSelling(t, 1)
	s.settings.Returns.Grace = time.Hour
	s.refund(s.sell(1)...)
	s.sweep()
	s.job.Age(time.Hour)

	s.sql(`UPDATE shop.stock SET sold = 0`)
	s.want(s.sweep(), "grace=1", 0)
	s.job.Age(time.Hour)
	s.want(s.sweep(), "returned=1", 1)
}

func TestAUnitThatStaffSoldIsWithheld(t *testing.T) {
	t.Parallel()

	for name, resells := range map[string]bool{"with reselling": true, "without it": false} {
		t.Run(name, func(t *testing.T) {
			s := newSelling(t, 1, 2)
			s.settings.Returns.Enabled = resells
			s.want(s.sweep(), "", 1)
			s.sql(`UPDATE shop.stock SET sold = sold + 1`)
			s.equal("the tasks before it is withheld", kindsAndCauses(s.repair()), []string(nil))
			s.equal("for a run that repairs nothing", s.compare(reconcile.Options{}).Verdict, reconcile.VerdictDrift)

			s.want(s.twice(), "", 1)
			s.equal("available", s.availableIn(s.scope, s.bucket(1)), []int64{1, 1})
			s.wantClean()

			s.sql(`UPDATE shop.stock SET sold = sold - 1`)
			s.must(s.twice().Err)
			after := s.availableIn(s.scope, s.bucket(1))
			s.equal("available once it is back", after[0]+after[1], int64(3))
			s.wantClean()
		})
	}
}

// The daemon may withhold 5 units of 100 unasked, also in two steps.
func TestOnlyFollowingDownWithholdsManyUnitsUnasked(t *testing.T) {
	t.Parallel()

	for name, forbid := range map[string]func(*sale){
		"stock.follow is off":   func(s *sale) { s.settings.Stock.Follow = config.FollowOff },
		"repairs are manual":    func(s *sale) { s.settings.Reconcile.Repair = config.RepairOff },
		"the sale was imported": func(s *sale) { s.sql(`UPDATE seckill.scope SET imported = true, owner_state = state`) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newWarehouse(t, 100, 100, freeColumn)
			forbid(s)

			for _, step := range []struct{ orders, available int }{{3, 97}, {2, 95}, {1, 95}, {20, 95}} {
				s.orderRegularly(step.orders)
				s.want(s.twice(), "", int64(step.available))
			}
			s.equal("the task", kindsAndCauses(s.configuredRepair()), []string{"offers_too_many shop_has_fewer"})
			s.equal("available after the repair", s.available(), int64(95))

			s.approve()
			s.orderRegularly(5)
			s.want(s.twice(), "", 69)

			s.orderRegularly(-31)
			s.want(s.twice(), "", 100) // restoring needs no approval
			s.equal("the tasks", kindsAndCauses(s.configuredRepair()), []string(nil))
		})
	}
}

func TestTwoPassesWithholdAUnitOnce(t *testing.T) {
	s := newSelling(t, 3)
	s.sql(`UPDATE shop.stock SET sold = 1`)
	stale, err := s.allocator().Plan(t.Context(), s.scope.VersionID())
	s.must(err)
	s.want(s.twice(), "", 2)
	s.sql(`UPDATE shop.stock SET sold = 0`) // the numbers are again those that the stale pass saw
	s.want(s.twice(), "", 3)
	_, err = s.allocator().Correct(t.Context(), stale, "test")
	s.equal("the second is void", errors.Is(err, pgstore.ErrCorrectedMeanwhile), true)
}

// Three orders are cancelled, and one is restocked. A second pass runs at some point of the first.
func TestTwoPassesSpendTheSameRoomOnce(t *testing.T) {
	t.Parallel()

	for name, interrupt := range map[string]func(*sale, func()){
		"before the hashes":  func(s *sale, other func()) { s.beforeHashes = other },
		"before the count":   func(s *sale, other func()) { s.beforeBooks = other },
		"before the scripts": func(s *sale, other func()) { s.job.SetEffects(delayed{s.redis, other}) },
	} {
		t.Run(name, func(t *testing.T) {
			s := newSale(t, "eve", "bob", "ann")
			s.settings.Returns.Grace = 0
			s.sql(`DROP INDEX shop.orders_of_sku, shop.orders_cancelled`) // they would list the orders by their ids
			s.cancel("eve")
			s.refund("bob", "ann")

			s.want(s.look(), "due=1 shop_has_fewer=2", 0)

			var hasRun bool
			interrupt(s, func() {
				if hasRun {
					return
				}

				hasRun = true
				s.sql(`UPDATE shop.orders SET status = status WHERE order_id = 'eve'`) // PostgreSQL now lists it last
				s.want(s.reseller().Sweep(t.Context()), "returned=1 shop_has_fewer=2", 1)
			})

			s.must(s.sweep().Err)
			s.equal("the second pass has run, and available", []any{hasRun, s.available()}, []any{true, int64(1)})
			s.equal("the lowest id has got the room", s.status(s.scope, "ann"), "")
		})
	}
}

func TestAUnitForAWaitingOrderNeedsNoRoom(t *testing.T) {
	s := paidLate(t)
	s.refund("bob")
	s.want(s.twice(), "returned=1", 0)
	s.equal("ann", s.status(s.scope, "ann"), "ORDER_CREATED")
}
