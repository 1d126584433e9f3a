//go:build integration

package main

import (
	"fmt"
	"testing"
)

const supplyFirst = "sale supply $SKU --version 1 --reason test "

func (s *stockShop) showOnlyFree() {
	s.t.Helper()
	s.sql(`CREATE INDEX ON public.stock (act, sku); DROP VIEW seckill.stock_evidence;
		CREATE VIEW seckill.stock_evidence AS SELECT act AS activity_id, sku AS sku_id, total - sold AS free FROM public.stock;
		GRANT SELECT ON seckill.stock_evidence TO seckill_daemon, seckill_operator`)
}

func (s *stockShop) setFree(units int) {
	s.t.Helper()
	s.sql(`UPDATE stock SET total = sold + $1`, units)
}

// withAndWithoutSurplus tests shops with a view of the free units, which have sold 4 of a quota of 10.
func withAndWithoutSurplus(t *testing.T, test func(s *stockShop, surplus int)) {
	t.Helper()

	for _, surplus := range []int{0, 500} {
		t.Run(fmt.Sprint("surplus of ", surplus), func(t *testing.T) {
			t.Parallel()

			s := newStockShop(t)
			s.allowCancellations()
			s.showOnlyFree()
			s.sell(4)
			s.setFree(6 + surplus)

			test(s, surplus)
		})
	}
}

func TestFreeViewOnlyAnAdditionPassesTheQuota(t *testing.T) {
	t.Parallel()

	withAndWithoutSurplus(t, func(s *stockShop, surplus int) {
		s.run(exitDone, "reconcile --output json", `"findings": []`, "shows only the free units")
		s.run(exitDone, supplyFirst+"--follow", "Nothing to do")
		s.run(exitFailed, supplyFirst+fmt.Sprint("--total-raised --add ", surplus+1), fmt.Sprintf("has %d free, which is 1 too few", 6+surplus))

		s.setFree(-3)
		s.run(exitFailed, supplyFirst+"--add 1", "has -3 free, which is 10 too few", "no unit can be added")

		s.setFree(2)
		s.run(exitDrift, "reconcile --output json", "your table has 2 free, and Redis offers 6")
		s.run(exitDone, supplyFirst+"--follow", "2 are available")

		s.setFree(7 + surplus)
		s.run(exitFailed, supplyFirst+fmt.Sprint("--add ", surplus+9), "8 too few", fmt.Sprintf("you can add at most %d:", surplus+1))
		s.run(exitDone, supplyFirst+"--follow", "6 are available")
		s.run(exitDone, supplyFirst+fmt.Sprint("--add ", surplus+1))
		s.run(exitDone, supplyFirst+"--withdraw 3", "Lower your stock by 3 now")
		s.wantStock(s.at(1, 0), "ACTIVE", 4+surplus, 4)
		s.wantSaid("doctor --output json", true, "lower your stock by 3 now", "sold_mismatch is not checked")
	})
}

func TestFreeViewOnlyCancelledOrdersAreAdvisedAfterARoll(t *testing.T) {
	t.Parallel()

	withAndWithoutSurplus(t, func(s *stockShop, _ int) {
		s.setCancelled(true, "buyer1", "buyer2")
		s.open()
		s.sql(`DELETE FROM public.sales WHERE rid = 'buyer4'`) // archived

		s.wantSaid("status", true, "--add 2 ")
		s.run(exitDone, supplyNext+"--follow", "Nothing to do")
		s.run(exitDone, supplyNext+"--add 2", "8 are available")
		s.wantSaid("status", false, "--add")

		s.sell(1)
		s.deleteNewestOrders(1, 1)
		s.run(exitFailed, releaseMissing, "--add")
		s.run(exitDone, approveKind+"order_missing --action accept")
		s.run(exitDone, supplyNext+"--add 1", "8 are available")
	})
}

func TestFreeViewWithheldUnitsComeBackAfterARoll(t *testing.T) {
	t.Parallel()

	s := newStockShop(t)
	s.showOnlyFree()
	s.sell(4)
	s.setFree(1)
	s.run(exitDone, supplyFirst+"--follow")
	s.run(exitDone, "sale roll $ACTIVITY --output json", `"sold": 4`, `"left": 1`, `"prepared": false`)

	s.setFree(3)
	s.run(exitDone, supplyNext+"--follow", "3 are available")
	s.setFree(100)
	s.run(exitDone, supplyNext+"--follow", "6 are available")
}

func TestFreeViewAShortageIsReportedAsWithdrawn(t *testing.T) {
	t.Parallel()

	s := newStockShop(t)
	s.env = append(s.env, "RECONCILER_RETURNS_ENABLED=true")
	s.showOnlyFree()
	s.sell(4)
	s.setFree(1)
	s.run(exitDone, supplyFirst+"--follow")
	s.wantJournal("withheld -5")

	s.run(exitDone, "report sale $ACTIVITY --output json", `"withdrawn": 5`, `"sold": 4`, `"left": 1`, `"unexplained": 0`)
	s.wantSaid("status", false, "withdrawn")

	s.run(exitFailed, supplyFirst+"--withdraw 1", "leaves buyers 0 fewer", "or withdraw 6", "--yes")
	s.run(exitDone, supplyFirst+"--withdraw 1 --yes", "1 are available", "Another 4 are withheld")
	s.wantSaid("status", true, "0 added, 1 withdrawn")
	s.run(exitDone, "report sale $ACTIVITY --output json", `"withdrawn": 5`, `"sold_without_order": 4`, `"left": 1`, `"unexplained": 0`)
}

func TestFreeViewEndsTheTasksOfShipping(t *testing.T) {
	t.Parallel()

	s := newOneRowShop(t)
	s.sell(6)
	s.sql(`UPDATE stock SET total = total - 5, sold = sold - 5`)
	s.run(exitDrift, repairAll)
	s.wantSaid("task list", true, "sold_mismatch")
	s.wantSaid("task show 1", true, "shipping", "`free`")
	s.wantStock(s.at(1, 0), "ACTIVE", 0, 6)

	s.showOnlyFree()
	s.run(exitDone, repairAll)
	s.run(exitDone, supplyFirst+"--follow") // or the daemon restores them
	s.wantSaid("task list", false, "offers_too_many", "sold_mismatch")
	s.wantStock(s.at(1, 0), "ACTIVE", 4, 6)
}

func TestAQuotaIsNotAdvisedToMatchTheWarehouse(t *testing.T) {
	t.Parallel()

	s := newOneRowShop(t)
	s.setFree(1000)

	s.run(exitDone, "reconcile --output json", `"findings": []`)
	s.run(exitDone, supplyFirst+"--withdraw 5", "Lower your stock by 5 now")
	s.wantSaid("doctor --output json", true, "lower your stock by 5 now")
}
