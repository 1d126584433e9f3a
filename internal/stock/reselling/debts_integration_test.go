//go:build integration

package reselling_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/internal/report/salereport"
	"github.com/seckill/reconciler/internal/stock/reconcilerun"
	"github.com/seckill/reconciler/internal/stock/sales"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// rolledWithCancelled is a sale of 10 units with one active order. It was rolled after three others had been cancelled.
func rolledWithCancelled(t *testing.T) (s *sale, late []string, next reservation.Scope) {
	t.Helper()
	s = newSelling(t, 10)
	late = s.sell(4)[1:]
	s.cancel(late...)
	s.want(s.twice(), "returned=3", 9)
	next = s.roll()
	s.sql(`ALTER TABLE shop.stock DROP CONSTRAINT stock_check`) // the shop accepts every payment
	s.must(s.twice().Err)
	return s, late, next
}

// configuredRepair is the daemon's quick reconciliation with the sale's settings.
func (s *sale) configuredRepair() *reconcile.Report {
	s.t.Helper()
	o := reconcilerun.Options(s.settings, reservation.Selection{}, false)
	o.Settle, o.Repair = 0, reconcilerun.RepairOptions(s.settings, s.keeper(), "test", 0, func(int) bool { return true })
	return s.compare(o)
}

// unitsInReport returns what the sale report has as offered, sold, left and unexplained.
func (s *sale) unitsInReport() []figures.Count {
	s.t.Helper()
	s.settings.Reconcile.Settle = 0
	report, err := s.services().NewSaleReports().Read(s.t.Context(), salereport.Query{ActivityID: s.scope.ActivityID})
	s.must(err)
	u := report.Total.Units
	return []figures.Count{u.Offered + u.Added - u.Withdrawn, u.Sold, u.Left, u.Unexplained}
}

func TestTheVersionOnSaleGivesUpTheUnitsOfLatePayments(t *testing.T) {
	oneRow := func(version string) string {
		return `DELETE FROM seckill.reference_version; UPDATE seckill.scope_allocation SET stock_layout = NULL;
			CREATE OR REPLACE VIEW seckill.stock_evidence AS
			SELECT activity_id, sku_id, ` + version + ` AS activity_version, sum(total)::bigint AS total, sum(sold)::bigint AS sold FROM shop.stock GROUP BY 1, 2`
	}
	for name, shop := range map[string]string{
		"no view":                         `DELETE FROM seckill.reference_version; DROP VIEW seckill.stock_evidence`,
		"one row under the first version": oneRow("min(activity_version)"),
		"one row under the last version":  oneRow("max(activity_version)"),
		"one row under each version":      oneRow("unnest(array_agg(activity_version))"),
		"the units are moved back":        `UPDATE shop.stock SET total = CASE WHEN sold > 0 THEN total + 3 ELSE total - 3 END`,
	} {
		t.Run(name, func(t *testing.T) {
			s, late, next := rolledWithCancelled(t)
			s.sql(shop)
			s.pay(late...)
			sharing, err := s.postgres.SharingRow(t.Context(), s.scope.VersionID())
			s.must(err)
			s.equal("one row serves both versions", len(sharing) == 2, strings.HasPrefix(name, "one row"))
			s.equal("the report before the withdrawal", s.unitsInReport(), []figures.Count{10, 4, 6, 0})
			for range 2 {
				s.must(s.twice().Err)
				s.equal("on sale", s.availableIn(next), []int64{6})
			}
			s.buy(next, "kim")
			s.sql(`UPDATE shop.orders SET status = 'CANCELLED' WHERE order_id = 'kim'`)
			s.sql(`UPDATE shop.stock SET sold = sold - 1 WHERE activity_version = $1`, next.Version)
			s.equal("resold", len(s.twice().Returned), 1)
			s.wantClean()
			s.equal("tasks", len(s.tasks()), 0)
			s.equal("the report after it", s.unitsInReport(), []figures.Count{10, 4, 6, 0})
		})
	}
}

func TestReconciliationRepaysADebtWithoutResellingOrAView(t *testing.T) {
	s, late, next := rolledWithCancelled(t)
	s.settings.Returns.Enabled = false
	s.sql(`DROP VIEW seckill.stock_evidence`)
	s.pay(late...)
	onSale := reconcile.Options{Filter: reservation.Selection{Version: &next.Version}}
	s.equal("the task's cause", s.compare(onSale).Tasks(nil)[0].Cause, "paid_after_roll")
	s.wantQuiet(s.configuredRepair())
	s.equal("on sale", s.availableIn(next), []int64{6})
	s.equal("the task closes", s.compare(reconcile.Options{}).Disproves(reconcile.CheckOffersTooMany, next), true)
}

func TestRepaidUnitsStayOffSale(t *testing.T) {
	s, late, next := rolledWithCancelled(t)
	s.sql(`UPDATE shop.stock SET total = total + 3 WHERE activity_version = $1`, s.scope.Version)
	s.pay(late...)
	s.must(s.twice().Err)
	s.equal("the shop's totals", s.shopTotals(), "4 9")
	report := s.compare(reconcile.Options{Deep: true})
	s.wantQuiet(report)
	s.equal("the units that the row still shows", findings(report), []string{"info offers_too_few"})
	_, err := s.operator().FollowShop(t.Context(), sales.Adjustment{SupplyRequest: transfer.SupplyRequest{Key: next.VersionID(), Actor: "alice"}})
	s.must(err)
	s.equal("after following the shop", s.availableIn(next), []int64{6})
	s.equal("after another roll", s.availableIn(s.roll()), []int64{6})
	s.equal("the report", s.unitsInReport(), []figures.Count{10, 4, 6, 0})
}

func TestARepaymentWaitsForUndecidedUnits(t *testing.T) {
	s, late, next := rolledWithCancelled(t)
	for i := range 7 {
		s.buy(next, fmt.Sprint("next", i))
	}
	s.queue(next, "kim", "lee")
	s.pay(late...)
	s.must(s.twice().Err)
	oversold := func(version int64) int {
		return s.compare(reconcile.Options{Filter: reservation.Selection{Version: &version}}).Summary[reconcile.CheckOversold]
	}
	s.equal("11 orders for 10 units, seen from either version", []int{oversold(s.scope.Version), oversold(next.Version)}, []int{1, 1})
	s.release(s.keeper(), next, "kim", "lee")
	s.equal("on sale after the releases", s.availableIn(next), []int64{0})

	added, err := s.operator().Adjustment(t.Context(), sales.Adjustment{SupplyRequest: transfer.SupplyRequest{Key: next.VersionID(), Units: 3, Actor: "alice"}})
	s.must(err)
	s.equal("repaid, and on sale", []int64{added.Repaid(), s.availableIn(next)[0]}, []int64{1, 2})
	s.equal("oversold", oversold(next.Version), 0)
}

func TestARepaidOrderOfASoldOutVersionIsNoDrift(t *testing.T) {
	s := newSelling(t, 2)
	late := s.sell(2)[0]
	s.cancel(late)
	s.want(s.twice(), "returned=1", 1)
	s.buy(s.scope, "joe")
	next := s.roll()
	s.sql(`ALTER TABLE shop.stock DROP CONSTRAINT stock_check`)
	s.pay(late)
	s.must(s.twice().Err)
	oversold := s.repair()
	s.equal("3 orders for 2 units", oversold.Summary[reconcile.CheckOversold], 1)
	s.equal("the deficit is drift", slices.ContainsFunc(oversold.Findings, func(f reconcile.Finding) bool {
		return f.Check == reconcile.CheckDeficit && f.Severity.Drift()
	}), true)

	_, err := s.operator().Adjustment(t.Context(), sales.Adjustment{SupplyRequest: transfer.SupplyRequest{Key: next.VersionID(), Units: 3, Actor: "alice"}})
	s.must(err)
	s.equal("on sale", s.availableIn(next), []int64{2})
	s.sql(`UPDATE shop.stock SET total = CASE WHEN sold > 0 THEN sold ELSE total - 1 END`) // the shop moves the unit too
	s.wantQuiet(s.repair())
	s.wantQuiet(s.compare(reconcile.Options{}))
	s.wantQuiet(s.compare(reconcile.Options{Deep: true}))
	s.equal("the report", s.unitsInReport(), []figures.Count{5, 3, 2, 0})
}

func TestUndecidedReservationsCoverAWaitingOrder(t *testing.T) {
	for name, c := range map[string]struct {
		closed  bool
		uncover func(*sale)
	}{
		"it becomes an order": {uncover: func(s *sale) {
			s.sql(`INSERT INTO shop.orders VALUES ('joe', 'joe', 'joe', $1, $2, $3, 0, 'joe')`, s.scope.ActivityID, s.scope.SKUID, s.scope.Version)
		}},
		"it is overdue in a closed sale": {closed: true, uncover: func(s *sale) { s.settings.Fencer.EscalateAfter = -time.Hour }},
	} {
		t.Run(name, func(t *testing.T) {
			s := newSale(t, "ann", "bob")
			s.cancel("ann")
			s.want(s.twice(), "returned=1", 1)
			s.queue(s.scope, "joe")
			if c.closed {
				s.close(s.scope)
			}
			s.pay("ann")
			s.sweep()
			s.sql(`UPDATE seckill.order_without_unit SET noted_at = noted_at - $1::interval`, pgstore.UnitPatience)
			s.equal("covered and uncovered orders", s.longWaits(), []int{1, 0})
			s.wantQuiet(s.routineRepair())
			c.uncover(s)
			s.equal("covered and uncovered orders", s.longWaits(), []int{0, 1})
			s.equal("the verdict", s.routineRepair().Verdict, reconcile.VerdictDrift)
		})
	}
}

// longWaits counts the covered and the uncovered orders that have long waited for a unit.
func (s *sale) longWaits() []int {
	s.t.Helper()
	covered, uncovered, err := s.keeper().LongWaits(s.t.Context())
	s.must(err)
	return []int{len(covered), len(uncovered)}
}
