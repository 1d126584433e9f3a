//go:build integration

package reselling_test

import (
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stock/allocator"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

func TestAWithheldUnitIsTakenWhenItComesFree(t *testing.T) {
	s := newSelling(t, 1, 1)
	s.queue(s.scope, "eve")
	s.queue(s.bucket(1), "joe")
	s.sql(`UPDATE shop.stock SET sold = sold + 1`)
	s.want(s.twice(), "", 0)
	s.release(s.keeper(), s.scope, "eve")
	s.equal("after the first", s.availableIn(s.scope, s.bucket(1)), []int64{0, 0})
	s.release(s.keeper(), s.bucket(1), "joe")
	after := s.availableIn(s.scope, s.bucket(1))
	s.equal("after the second", after[0]+after[1], int64(1))
	s.wantClean()
}

func TestAFailoverDoesNotPutAWithheldUnitOnSale(t *testing.T) {
	s := newSelling(t, 1)
	s.buy(s.scope, "ann")
	s.refund("ann")
	promote := s.replica("ann")
	s.want(s.twice(), "returned=1", 0)
	promote()
	s.do("del", reservation.DefaultKeyspace.Transfer(s.scope, s.text(`SELECT supply_id FROM seckill.stock_supply`)))
	s.want(s.twice(), "returned=1", 0)
	_, err := s.services().Allocator.As("test").Filler().Worker.Pass(t.Context())
	s.must(err)
	s.equal("the row", s.text(`SELECT state FROM seckill.stock_supply`), "DONE")
	s.wantClean()
}

func TestALargeOrNegativeDifferenceIsATaskAtOnce(t *testing.T) {
	s := newSelling(t, 10)
	buyers := s.sell(10)
	s.refund(buyers[:5]...)
	s.want(s.twice(), "returned=5", 0)
	s.refund(buyers[5])
	s.want(s.twice(), "sold_above_orders=1", 0)
	s.equal("the task", s.tasks()[0].Kind+" "+s.tasks()[0].Cause, "returns_waiting sold_above_orders")
	s.reseller().Sweep(t.Context())
	s.equal("tasks after a restart", len(s.tasks()), 1)

	s.sql(`UPDATE shop.stock SET sold = 3`)
	s.want(s.twice(), "sold_below_orders=1", 0)
	s.equal("the task", s.tasks()[0].Kind+" "+s.tasks()[0].Cause, "returns_waiting sold_below_orders")
	s.equal("supplies", s.adjustments(), "withheld -5")
}

func TestLateRestockingDoesNotOpenATaskPerBatch(t *testing.T) {
	s := newSelling(t, 12)
	buyers := s.sell(12)
	tasksAfter := func(wait time.Duration) int {
		s.sweep()
		s.job.Age(wait)
		s.must(s.sweep().Err)
		return len(s.tasks())
	}
	s.refund(buyers[:6]...)
	s.equal("tasks for the first batch", tasksAfter(time.Minute), 1)
	s.sql(`UPDATE shop.stock SET sold = 6`)
	s.equal("once it is restocked", tasksAfter(time.Minute), 0)
	s.refund(buyers[6:]...)
	s.equal("for the second batch", tasksAfter(time.Minute), 0)
	s.equal("if that is never restocked", tasksAfter(time.Minute), 1)
}

func TestOnePercentIsCorrectedAutomatically(t *testing.T) {
	s := newSelling(t, 1000)
	s.sql(`UPDATE shop.stock SET sold = 10`)
	s.want(s.twice(), "", 990)
	s.sql(`UPDATE shop.stock SET sold = 11`)
	s.want(s.twice(), "", 990)
	s.equal("tasks", len(s.tasks()), 1)
}

func TestNothingIsCorrectedInObserveModeOrInAHeldBucket(t *testing.T) {
	s := newSelling(t, 3)
	s.sql(`UPDATE shop.stock SET sold = 1`)
	s.observe = true
	s.want(s.twice(), "", 3)
	s.observe = false
	s.sql(`UPDATE seckill.scope SET held_at = now(), held_by = 'x', held_reason = 'x'`)
	s.want(s.twice(), "", 3)
}

func TestTheDefaultLimitHaltsOnlyAfterAnApprovedCorrection(t *testing.T) {
	s := newSelling(t, 40)
	buyers := s.sell(40)
	s.cancel(buyers[:24]...)
	s.want(s.twice(), "returned=24", 24)
	s.refund(buyers[24])
	s.want(s.twice(), "returned=1", 24)

	s.refund(buyers[25:30]...)
	s.approve(ledger.Permission{Book: true})
	s.want(s.twice(), "max_return=5", 19)
}

func TestARefundedOrderThatIsActiveAgainIsNotOversold(t *testing.T) {
	s := newSelling(t, 2)
	buyers := s.sell(2)
	s.refund(buyers[0])
	s.want(s.twice(), "returned=1", 0)
	oversold := func() int { return s.compare(reconcile.Options{}).Summary[reconcile.CheckOversold] }
	s.setStatus("PAID", 0, buyers[:1])
	s.equal("while its unit is still withheld", oversold(), 0)
	s.sql(`UPDATE shop.stock SET total = 1, sold = 1`)
	s.equal("if the shop lacks the unit", oversold(), 1)
}

func TestAWithdrawalThatWaitsForAUnitIsNotStuck(t *testing.T) {
	s := newSelling(t, 1)
	s.refund(s.sell(1)...)
	plan, err := s.keeper().Plan(t.Context(), s.scope.VersionID(), ledger.Permission{Book: true})
	s.must(err)
	s.must(s.keeper().CorrectAutomatically(t.Context(), plan))
	stuck := func() []string {
		return findings(s.compare(reconcile.Options{Checks: []string{reconcile.CheckStuckTransfer}, StuckAfter: time.Nanosecond}))
	}
	s.equal("while it is sold out", len(stuck()), 0)
	s.sql(`UPDATE seckill.scope SET ends_at = now() - interval '1 second'`)
	s.want(s.twice(), "", 0)
	s.equal("after its end", len(stuck()), 0)
}

// fillJournal gives the first two buckets so many cancelled transfers.
func (s *sale) fillJournal(rows int) {
	s.t.Helper()

	earlier := make([]transfer.Transfer, rows)
	for i := range earlier {
		earlier[i] = transfer.Transfer{
			ID: transfer.NewID(), Key: s.scope.VersionID(), Receiver: 1, Amount: 1, State: transfer.Planned, Reason: "test", CreatedBy: "test",
		}
	}

	s.must(s.postgres.CreateTransfers(s.t.Context(), earlier))
	s.sql(`UPDATE seckill.bucket_transfer SET state = 'CANCELLED'`)
}

func TestAWriteOffThatTheJournalHasNoRoomForOpensATask(t *testing.T) {
	s := newSelling(t, 10, 0)
	s.fillJournal(allocator.MostUnasked)
	buyers := s.sell(10)
	s.want(s.sweep(), "", 0)

	s.cancel(buyers...)
	s.sql(`UPDATE shop.stock SET total = 9`)
	s.want(s.twice(), "offers_too_many=10", 0)
	s.equal("the task", s.openTasks(), writeOffTask)

	s.approve(ledger.Permission{Lower: true})
	s.equal("returned", len(s.twice().Returned), 10)
	s.equal("the task", s.openTasks(), "")
}

func TestAutomaticCorrectionsLeaveRoomForOperators(t *testing.T) {
	s := newSelling(t, 5, 0)
	s.fillJournal(allocator.MostUnasked - 1)
	s.sql(`UPDATE shop.stock SET sold = 1`)
	s.want(s.twice(), "", 4)
	s.sql(`UPDATE shop.stock SET sold = 2`)
	s.want(s.twice(), "", 4)
	s.equal("the task", s.text(`SELECT kind || ' ' || cause FROM seckill.manual_task`), "returns_waiting sold_above_orders")

	approved, err := s.keeper().Plan(t.Context(), s.scope.VersionID(), ledger.Permission{Book: true})
	s.must(err)
	_, err = s.keeper().Correct(t.Context(), approved, "test")
	s.must(err)
	s.sql(`UPDATE shop.stock SET sold = 0`)
	s.twice()
	after := s.availableIn(s.scope, s.bucket(1))
	s.equal("available once the shop has restocked", after[0]+after[1], int64(5))
}
