package reselling_test

import (
	"errors"
	"sync"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reconcile"
)

func TestARefundIsCorrectedOnceAndTakenBack(t *testing.T) {
	s := newSelling(t, 4)
	buyers := s.sell(4)
	s.settings.Returns.Grace = time.Hour
	s.refund(buyers[0])
	s.cancel(buyers[1:3]...)
	s.want(s.sweep(), "sold_above_orders=3", 0)
	s.equal("supplies within the grace", s.adjustments(), "")

	s.job.Age(time.Hour)
	s.want(s.sweep(), "returned=3", 2)
	s.settings.Returns.Grace = time.Millisecond
	s.want(s.reseller().Twice(t.Context()), "", 2)
	s.equal("supplies", s.adjustments(), "withheld -1")
	s.equal("the audit trail", s.text(`SELECT detail ->> 'after' FROM seckill.audit_log WHERE action = 'difference_booked'`), "1")
	s.equal("the total that an older daemon reads", s.text(`SELECT total FROM seckill.scope_allocation`), "0")
	s.wantClean()

	s.sql(`UPDATE shop.stock SET sold = sold - 1`) // the parcel is back
	s.want(s.twice(), "", 3)
	s.equal("supplies", s.adjustments(), "withheld -1, withheld 1")
	s.equal("the shop's total", s.shopTotals(), "4")
	s.equal("tasks", len(s.tasks()), 0)
	s.wantClean()
}

func TestAUnitThatStaffSoldIsWithheld(t *testing.T) {
	s := newSelling(t, 1, 2)
	s.want(s.sweep(), "", 1)
	s.sql(`UPDATE shop.stock SET sold = sold + 1`)
	before := s.repair()
	s.equal("before it is booked", findings(before), []string{"info offers_too_many", "info sold_mismatch"})
	s.equal("its tasks", len(before.Tasks(nil)), 0)
	s.equal("for a run that repairs nothing", s.compare(reconcile.Options{}).Verdict, reconcile.VerdictDrift)

	s.want(s.twice(), "", 1)
	s.equal("available", s.availableIn(s.scope, s.bucket(1)), []int64{1, 1})
	s.wantClean()
}

func TestTwoPassesCorrectADifferenceOnce(t *testing.T) {
	s := newSelling(t, 3)
	s.sql(`UPDATE shop.stock SET sold = 1`)
	stale, err := s.keeper().Plan(t.Context(), s.scope.VersionID(), ledger.Permission{Book: true})
	s.must(err)
	s.want(s.twice(), "", 2)
	s.sql(`UPDATE shop.stock SET sold = 0`) // the numbers are again those that the stale pass saw
	s.want(s.twice(), "", 3)
	_, err = s.keeper().Correct(t.Context(), stale, "test")
	s.equal("the second is void", errors.Is(err, pgstore.ErrCorrectedMeanwhile), true)
}

// A return that was decided under the old difference may still be on its way.
func TestWithheldUnitsGoBackOnlyOnceTheSmallerDifferenceIsCorrected(t *testing.T) {
	s := newSelling(t, 2)
	buyers := s.sell(2)
	s.refund(buyers[0])
	s.want(s.twice(), "returned=1", 0)
	s.sql(`UPDATE shop.stock SET sold = sold - 1`)
	plan, err := s.keeper().Plan(t.Context(), s.scope.VersionID(), ledger.Permission{Book: true})
	s.must(err)
	s.refund(buyers[1])
	s.job.SetEffects(delayed{s.redis, sync.OnceFunc(func() {
		_, err := s.keeper().Correct(t.Context(), plan, "test")
		s.must(err)
	})})
	s.want(s.twice(), "returned=1", 1)
}
