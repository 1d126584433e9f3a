//go:build integration

package reselling_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/internal/stock/sales"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

func (s *sale) followIn(scope reservation.Scope) sales.Adjusted {
	s.t.Helper()
	done, err := s.operator().FollowShop(s.t.Context(), sales.Adjustment{SupplyRequest: transfer.SupplyRequest{Key: scope.VersionID(), Actor: "alice"}})
	s.must(err)
	return done
}

func (s *sale) carryTo(scope reservation.Scope, units int64) error {
	_, err := s.operator().Adjustment(s.t.Context(), sales.Adjustment{
		SupplyRequest: transfer.SupplyRequest{Key: scope.VersionID(), Units: units, From: &s.scope.Version, Actor: "alice"},
	})
	return err
}

func (s *sale) changeTotal(scope reservation.Scope, units int64) {
	s.t.Helper()
	s.sql(`UPDATE shop.stock SET total = total + $2 WHERE activity_version = $1`, scope.Version, units)
}

// holdingCancelled counts the cancelled orders whose units a deep reconciliation reports as unsold.
func (s *sale) holdingCancelled() int {
	s.t.Helper()
	o := reconcile.Options{Deep: true, Checks: []string{reconcile.CheckCancelledHoldsStock}}
	return s.compare(o).Summary[reconcile.CheckCancelledHoldsStock]
}

func TestEitherCommandOffersCancelledUnitsOnce(t *testing.T) {
	const ownTable = `DELETE FROM seckill.reference_version;`
	const moveTotals = `UPDATE shop.stock SET total = CASE WHEN activity_version = (SELECT min(activity_version) FROM shop.stock) THEN total - 2 ELSE total + 2 END`
	for name, shop := range map[string]string{
		"one row": ownTable + `UPDATE seckill.scope_allocation SET stock_layout = 'shared' WHERE moved_at IS NOT NULL;
			CREATE OR REPLACE VIEW seckill.stock_evidence AS SELECT activity_id, sku_id, max(activity_version) AS activity_version,
			sum(total)::bigint AS total, sum(sold)::bigint AS sold FROM shop.stock GROUP BY 1, 2`,
		"a row per version":         ownTable + moveTotals,
		"shop.stock, moved by hand": moveTotals,
	} {
		for _, first := range []string{"--follow", "--from-version"} {
			t.Run(name+" "+first, func(t *testing.T) {
				s := newSelling(t, 10)
				buyers := s.sell(4)
				next := s.roll()
				s.cancel(buyers[:2]...)
				s.sql(shop)
				s.equal("advised, and reported as unsold", []int64{s.leftover(), int64(s.holdingCancelled())}, []int64{2, 2})
				if first == "--from-version" {
					s.must(s.carryTo(next, 2))
				}
				s.followIn(next)
				s.equal("carrying again is refused", errors.Is(s.carryTo(next, 2), transfer.ErrSupplyRefused), true)
				s.equal("on sale, advised, reported", append(s.availableIn(next), s.leftover(), int64(s.holdingCancelled())), []int64{8, 0, 0})
				s.equal("the journal", s.adjustments(), "carried 2")
				s.equal("the report", s.unitsInReport(), []figures.Count{10, 2, 8, 0})
				s.wantClean()
			})
		}
	}
}

func (s *sale) adjust(scope reservation.Scope, units int64) {
	s.t.Helper()
	_, err := s.operator().Adjustment(s.t.Context(), sales.Adjustment{SupplyRequest: transfer.SupplyRequest{Key: scope.VersionID(), Units: units, Actor: "alice"}})
	s.must(err)
}

func TestUnitsThatWereWithdrawnTwiceNeedACount(t *testing.T) {
	s, late, next := rolledWithCancelled(t)
	s.adjust(next, -3)
	s.changeTotal(s.scope, 3)
	s.pay(late...)
	s.must(s.twice().Err)

	s.equal("tasks", kindsAndCauses(s.repair()), []string(nil))
	done := s.followIn(next)
	s.equal("on sale, and left in doubt", []int64{done.Available, done.Doubtful}, []int64{3, 3})

	next = s.roll()
	s.equal("on sale after a roll", s.availableIn(next), []int64{3})
	s.adjust(next, 3)
	s.must(s.twice().Err)
	s.equal("the report", s.unitsInReport(), []figures.Count{10, 4, 6, 0})
}

func TestAddingTheUnitsWithdrawnForLatePaymentsEndsTheAlarm(t *testing.T) {
	s, late, next := rolledWithCancelled(t)
	s.adjust(next, -9)
	s.changeTotal(s.scope, 3)
	s.pay(late...)
	oversold := func() int { return s.compare(reconcile.Options{}).Summary[reconcile.CheckOversold] }
	s.equal("oversold, if the withdrawn units were lost", oversold(), 1)

	s.adjust(next, 3)
	s.equal("oversold, and on sale", append(s.availableIn(next), int64(oversold())), []int64{0, 0})
}

func TestARollKeepsAnOverdraftOffSale(t *testing.T) {
	for name, repaid := range map[string]bool{"after its repayment": true, "before it": false} {
		t.Run(name, func(t *testing.T) {
			s, late, _ := rolledWithCancelled(t)
			s.pay(late...)
			if repaid {
				s.must(s.twice().Err)
			}

			last := s.roll()
			s.equal("the shop's totals", s.shopTotals(), "1 0 9")
			s.equal("on sale", s.availableIn(last), []int64{6})
			s.must(s.twice().Err)
			s.equal("the report", s.unitsInReport(), []figures.Count{10, 4, 6, 0})

			s.changeTotal(s.scope, 3)
			done := s.followIn(last)
			s.equal("on sale, and in doubt after only the old total was raised", []int64{done.Available, done.Doubtful}, []int64{6, 3})
		})
	}
}

func TestARollWarnsOfARaisedTotalBesideAnOverdraft(t *testing.T) {
	s, late, next := rolledWithCancelled(t)
	s.pay(late...)
	s.changeTotal(next, 2)

	for _, when := range []string{"before the repayment", "after it"} {
		preview, err := s.operator().PreviewRoll(t.Context(), sales.Roll{ActivityID: s.scope.ActivityID})
		s.must(err)

		if warning := strings.Join(preview.Slips, " "); !strings.Contains(warning, "sell all 8") || !strings.Contains(warning, "lower the total by 2") {
			t.Errorf("%s, the warning is %q", when, warning)
		}

		s.must(s.twice().Err)
	}
}

func TestTheUnitsOfAnEndedOverdraftCountOnceAcrossRolls(t *testing.T) {
	s, late, last := rolledWithCancelled(t)
	s.pay(late...)
	s.must(s.twice().Err)
	s.cancel(late...)

	for range 2 {
		preview, err := s.operator().PreviewRoll(t.Context(), sales.Roll{ActivityID: s.scope.ActivityID})
		s.must(err)
		s.equal("the roll's warnings", preview.Slips, []string(nil))

		last = s.roll()
		s.equal("on sale, and advised", append(s.availableIn(last), s.leftover()), []int64{6, 3})
	}

	s.must(s.carryTo(last, 3))
	s.equal("after the advised command", append(s.availableIn(last), s.leftover()), []int64{9, 0})
	s.equal("the report", s.unitsInReport(), []figures.Count{10, 1, 9, 0})
	s.wantQuiet(s.repair())
}

func TestOnlyAnOperatorCarriesUnitsThatAVersionNeverKept(t *testing.T) {
	s, _, next := rolledWithCancelled(t)
	s.changeTotal(s.scope, 2)
	s.changeTotal(next, -2)
	s.equal("refused while Redis still offers them", errors.Is(s.carryTo(next, 2), transfer.ErrSupplyRefused), true)

	s.followIn(next)
	s.must(s.twice().Err)
	s.equal("on sale, and advised", append(s.availableIn(next), s.leftover()), []int64{7, 2})

	s.must(s.carryTo(next, 2))
	s.equal("the shop's totals", s.shopTotals(), "1 9")
	s.equal("the report", s.unitsInReport(), []figures.Count{10, 1, 9, 0})
	s.wantClean()
}

func TestADeliveryAfterARepayment(t *testing.T) {
	for name, lowered := range map[string]int64{"the shop has moved the units": 3, "its row still shows them": 0} {
		t.Run(name, func(t *testing.T) {
			s, late, next := rolledWithCancelled(t)
			s.changeTotal(s.scope, 3)
			s.changeTotal(next, -lowered)
			s.pay(late...)
			s.must(s.twice().Err)
			s.changeTotal(next, 2)
			done := s.followIn(next)
			s.equal("on sale, and left in doubt", []int64{done.Available, done.Doubtful}, []int64{8, 3 - lowered})
			s.equal("after a roll", s.availableIn(s.roll()), []int64{8})
		})
	}
}

func TestDoubtfulUnitsAreReportedUntilTheyAreAdded(t *testing.T) {
	s, late, next := rolledWithCancelled(t)
	s.changeTotal(s.scope, 3)
	s.pay(late...)
	s.must(s.twice().Err)
	report := s.repair()
	s.equal("a finding without a task", append(findings(report), kindsAndCauses(report)...), []string{"info offers_too_few"})
	s.changeTotal(next, -3)
	_, err := s.operator().Adjustment(t.Context(), sales.Adjustment{SupplyRequest: transfer.SupplyRequest{Key: next.VersionID(), Units: 3, Actor: "alice"}})
	s.must(err)
	s.changeTotal(next, 2)
	done := s.followIn(next)
	s.equal("on sale after a delivery, and left in doubt", []int64{done.Available, done.Doubtful}, []int64{11, 0})
	s.wantQuiet(s.compare(reconcile.Options{}))
}

func TestOnlyAnOperatorCarriesTheUnitsOfDeletedOrders(t *testing.T) {
	s := newSelling(t, 10)
	buyers := s.sell(4)
	next := s.roll()
	s.sql(`DELETE FROM shop.orders WHERE order_id = ANY ($1)`, buyers[:3])
	s.equal("archived orders free nothing", s.leftover(), int64(0))
	s.sql(`UPDATE shop.stock SET sold = sold - 2 WHERE activity_version = $1`, s.scope.Version)
	s.must(s.twice().Err)
	s.equal("on sale, and advised", append(s.availableIn(next), s.leftover()), []int64{6, 2})
	s.equal("more than the view shows is refused", errors.Is(s.carryTo(next, 3), transfer.ErrSupplyRefused), true)
	s.must(s.carryTo(next, 2))
	s.must(s.twice().Err)
	s.equal("after the command", append(s.availableIn(next), s.leftover()), []int64{8, 0})
	s.equal("the shop's totals", s.shopTotals(), "2 8")
	s.wantQuiet(s.compare(reconcile.Options{Deep: true}))
}

func TestARollWarnsAboutTheUnitsThatItMoves(t *testing.T) {
	s := newSelling(t, 2)
	s.cancel(s.sell(2)...)
	var warnings []string
	rolled, err := s.operator().Roll(t.Context(), sales.Roll{
		ActivityID: s.scope.ActivityID, Retention: sales.DefaultRetention, Note: func(text string) { warnings = append(warnings, text) },
	}, "alice", "test")
	s.must(err)
	s.equal("moved, although Redis was sold out", rolled[0].Left, int64(2))
	s.equal("warnings", warnings, []string(nil))
	s.equal("reported as unsold", s.holdingCancelled(), 0)
}

func TestCancelledOrdersAreReportedWithoutAStockView(t *testing.T) {
	s := newSelling(t, 5)
	buyers := s.sell(3)
	s.cancel(buyers[0])
	s.roll()
	s.cancel(buyers[1])
	s.sql(`DROP VIEW seckill.stock_evidence`)
	s.equal("the one whose unit has not moved", s.holdingCancelled(), 1)
}

func TestARerunCarriesNoUnprovenUnits(t *testing.T) {
	s := newSelling(t, 10)
	buyers := s.sell(4)
	next := s.roll()
	s.changeTotal(s.scope, 4)
	s.cancel(buyers[:2]...)

	for _, step := range []struct {
		reason  string
		refused bool
		onSale  int64
	}{{"cancelled", false, 8}, {"cancelled", true, 8}, {"a colleague's outdated status", true, 8}, {"counted", false, 10}, {"counted", true, 10}} {
		request := transfer.SupplyRequest{Key: next.VersionID(), Units: 2, From: &s.scope.Version, Actor: "alice", Reason: step.reason}
		_, err := s.operator().Adjustment(t.Context(), sales.Adjustment{SupplyRequest: request})
		s.equal(step.reason+": refused", errors.Is(err, transfer.ErrSupplyRefused), step.refused)
		s.equal(step.reason+": on sale", s.availableIn(next), []int64{step.onSale})
	}
}

// withDoubtfulUnits offers 6 units of a row that shows 9.
func withDoubtfulUnits(t *testing.T) (*sale, reservation.Scope) {
	t.Helper()
	s, late, next := rolledWithCancelled(t)
	s.changeTotal(s.scope, 3)
	s.pay(late...)
	s.must(s.twice().Err)
	return s, next
}

func TestSalesWithoutAnOrderLeaveTheDoubt(t *testing.T) {
	s, next := withDoubtfulUnits(t)
	s.sql(`UPDATE shop.stock SET sold = sold + 2 WHERE activity_version = $1`, next.Version)
	s.must(s.twice().Err)
	s.equal("on sale", s.availableIn(next), []int64{4})

	done := s.followIn(next)
	s.equal("on sale, and left in doubt", []int64{done.Available, done.Doubtful}, []int64{4, 3})
}

func TestAResumedRollNamesTheDoubtfulUnitsAgain(t *testing.T) {
	s, _ := withDoubtfulUnits(t)
	for _, prepare := range []bool{true, false} {
		var notes string
		rolled, err := s.operator().Roll(t.Context(), sales.Roll{
			ActivityID: s.scope.ActivityID, Retention: sales.DefaultRetention, Prepare: prepare, Note: func(text string) { notes += text },
		}, "alice", "test")
		s.must(err)
		s.equal("moved, and left out", []int64{rolled[0].Left, rolled[0].Doubtful}, []int64{6, 3})
		s.equal("named", strings.Contains(notes, "3 free units of the old row are left out"), true)
	}
}
