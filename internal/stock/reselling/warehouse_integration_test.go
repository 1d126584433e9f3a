//go:build integration

package reselling_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reconcile"
)

func (s *sale) orderRegularly(units int) {
	s.t.Helper()
	s.sql(`UPDATE shop.warehouse SET regular = regular + $1`, units)
}

func (s *sale) wantTasks(want ...string) {
	s.t.Helper()

	var got []string
	for _, task := range s.tasks() {
		got = append(got, fmt.Sprint(task.Cause, " ", task.Sample))
	}
	s.equal("the tasks", got, want)
}

func TestRedisOffersTheQuotaAsFarAsTheTableHasFreeUnits(t *testing.T) {
	t.Parallel()

	for _, version := range []string{"activity_version", "NULL"} {
		t.Run("orders name "+version, func(t *testing.T) {
			s := newWarehouse(t, 10, 500, freeColumn)
			s.view(version, "status <> 'CANCELLED'")
			buyers := s.sell(6)
			s.orderRegularly(300)
			s.want(s.twice(), "", 4)

			s.cancel(buyers[:2]...)
			s.want(s.twice(), "returned=2", 6)
			s.wantClean()

			s.queue(s.scope, "eve") // she may still need one of the 4 units that will be left
			s.orderRegularly(192)
			s.want(s.twice(), "", 3)

			s.refund(buyers[2])
			s.want(s.twice(), "returned=1", 3)
			s.sql(`UPDATE shop.stock SET sold = sold - 1`) // the late restock
			s.want(s.twice(), "", 4)

			s.sql(`UPDATE shop.warehouse SET goods = goods + 100`)
			s.want(s.twice(), "", 6)
			s.wantTasks()
			s.wantClean()
		})
	}
}

func TestALargeShortageNeedsAnApprovalOrFollowDown(t *testing.T) {
	s := newWarehouse(t, 1000, 5000, freeColumn)
	s.orderRegularly(4010)
	s.want(s.twice(), "", 990)

	s.orderRegularly(1)
	s.want(s.twice(), "", 990)
	s.wantTasks("shop_has_fewer [your table has 989 free, and Redis offers 990]")
	s.approve(ledger.Permission{Book: true, Lower: true})
	s.want(s.twice(), "", 989)

	s.settings.Stock.Follow = config.FollowDown
	s.orderRegularly(989)
	s.want(s.twice(), "", 0)
	s.wantTasks()
	s.wantClean()
}

func TestFreeUnitsBelowZeroOrNull(t *testing.T) {
	s := newWarehouse(t, 4, 50, freeColumn)
	buyers := s.sell(2)
	s.orderRegularly(51)
	s.want(s.twice(), "", 0)
	s.equal("the journal", s.adjustments(), "withheld -2")
	s.equal("below zero", findings(s.compare(reconcile.Options{})), []string{"warning offers_too_many"})

	s.sql(`UPDATE shop.warehouse SET goods = NULL`)
	s.cancel(buyers[0])
	s.want(s.twice(), "no_stock_row=1", 0)
}

func TestReplacingTheViewKeepsWithheldUnitsRight(t *testing.T) {
	s := newWarehouse(t, 10, 11, counterColumns)
	s.orderRegularly(4)
	s.want(s.twice(), "", 7)

	for _, columns := range []string{freeColumn, counterColumns, freeColumn} {
		s.showStock(columns)
		s.want(s.twice(), "", 7)
	}

	s.sql(`UPDATE shop.warehouse SET goods = 100`)
	s.want(s.twice(), "", 10)
	s.wantClean()
}

func TestADifferenceThatKeepsChangingOpensATask(t *testing.T) {
	t.Parallel()

	for columns, task := range map[string]string{
		counterColumns: "sold_above_orders [sold 30, active orders 0, difference +30]",
		freeColumn:     "shop_has_fewer [your table has 70 free, and Redis offers 100]",
	} {
		t.Run(task, func(t *testing.T) {
			s := newWarehouse(t, 100, 100, columns)
			s.settings.Returns.Grace = time.Minute
			s.settings.Stock.Follow = config.FollowDown
			s.observe = columns == freeColumn // otherwise the daemon follows it

			for range 3 {
				s.wantTasks()
				s.orderRegularly(10)
				s.must(s.sweep().Err)
				s.job.Age(time.Minute)
			}

			s.wantTasks(task)
		})
	}
}

// The first round sells 10 of 25 units. From a write-off of 10 on, the row looks as if it had been reset.
func TestAWriteOffInASecondRoundShowsOnlyRealNumbers(t *testing.T) {
	s := newWarehouse(t, 25, 25, counterColumns)
	s.startNextRound(10, 15)

	s.sql(`UPDATE shop.warehouse SET goods = 17`)
	s.want(s.twice(), "", 15)
	s.wantTasks("shop_has_fewer [your table has 7 free, and Redis offers 15]")

	found := s.compare(reconcile.Options{Checks: []string{reconcile.CheckSoldMismatch, reconcile.CheckOffersTooMany}}).Findings
	s.equal("findings", len(found), 2)
	for _, f := range found {
		s.equal(f.Check, fmt.Sprint(f.Evidence.Postgres["total"], f.Evidence.Postgres["sold"]), "17 10")
	}

	s.sql(`UPDATE shop.warehouse SET goods = 13`)
	s.want(s.twice(), "", 15)
	s.wantTasks("shop_has_fewer [your table has 3 free, and Redis offers 15]")

	s.approve(ledger.Permission{Book: true, Lower: true})
	s.want(s.twice(), "", 3)
	s.wantTasks()
}

func TestALoginThatMayNotReadTheTalliesResellsNothingBeyondTheLimit(t *testing.T) {
	s := newWarehouse(t, 24, 400, counterColumns)
	s.startNextRound(7, 24)
	s.want(s.sweep(), "", 24)
	s.cancel(s.sell(24)...)

	s.sql(`REVOKE ALL ON seckill.stock_tally FROM seckill_daemon`)
	if out := s.twice(); !pgstore.LacksRight(out.Err) || len(out.Returned) != 20 { // as many as the default limit allows
		t.Fatalf("without the privilege, %d units are resold: %v", len(out.Returned), out.Err)
	}
}
