//go:build integration

package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

const supplyFirst = "scope supply $SKU --version 1 --reason test "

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
		s.run(exitFailed, supplyFirst+fmt.Sprint("--add ", surplus+9), "8 too few", fmt.Sprintf("at most --add %d fits", surplus+1))
		s.run(exitDone, supplyFirst+"--follow", "6 are available")
		s.run(exitDone, supplyFirst+fmt.Sprint("--add ", surplus+1))
		s.run(exitDone, supplyFirst+"--withdraw 3", "Lower your stock by 3 now")
		s.wantStock(s.at(1, 0), "ACTIVE", 4+surplus, 4)
		s.wantSaid("doctor --output json", true, "lower your stock by 3 now", "sold_mismatch is not checked")
	})
}

func TestFreeViewARollCarriesOnlyCancelledOrders(t *testing.T) {
	t.Parallel()

	withAndWithoutSurplus(t, func(s *stockShop, surplus int) {
		s.setCancelled(true, "buyer1", "buyer2")
		s.roll(keepOneRow, "shared")
		s.sql(`DELETE FROM public.sales WHERE rid = 'buyer4'`) // archived

		s.wantSaid("status", true, "--add 2 --from-version 1")
		s.run(exitFailed, supplyNext+"--add 3 --from-version 1", "has 2 units left")
		s.run(exitDone, supplyNext+"--add 1 --from-version 1")
		s.run(exitDone, supplyNext+"--follow", "8 are available")
		s.wantJournal("carried 1, carried 1")

		s.sell(1)
		s.deleteNewestOrders(1, 1)
		advised := "--follow"
		if surplus > 0 {
			advised = "--add"
		}
		s.run(exitFailed, releaseMissing, "no counter of this sale alone", advised)
		s.run(exitDone, approveKind+"order_missing --action accept")
		s.run(exitDone, supplyNext+strings.Replace(advised, "--add", "--add 1", 1), "8 are available")
	})
}

func TestFreeViewStatusNamesTheUnitsThatARollLeftBehind(t *testing.T) {
	t.Parallel()

	s := newStockShop(t)
	s.env = append(s.env, "RECONCILER_RETURNS_ENABLED=true")
	s.showOnlyFree()
	s.sell(4)
	s.setFree(1)
	s.run(exitDone, supplyFirst+"--follow")
	s.run(exitDone, "scope roll $ACTIVITY --output json", `"sold": 4`)
	s.sql(keepOneRow, s.version)
	s.open("shared")
	s.wantSaid("status", false, "left-behind")

	s.setFree(3)
	s.wantSaid("status", true, "--add 2 ")
	s.run(exitDone, supplyNext+"--add 2", "3 are available")

	s.setFree(100)
	s.wantSaid("status", true, "--add 3 ")
	s.run(exitDone, supplyNext+"--add 3", "6 are available")
	s.wantSaid("status", false, "left-behind")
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

	report := s.run(exitDone, "report sale $ACTIVITY --output json", `"withdrawn": 5`)
	if regexp.MustCompile(`"sold_without_order": ?[1-9]`).MatchString(report) {
		t.Errorf("a shortage is reported as sales:\n%s", report)
	}
}

func TestFreeViewEndsTheTasksOfShipping(t *testing.T) {
	t.Parallel()

	s := newOneRowShop(t)
	s.sell(6)
	s.sql(`UPDATE stock SET total = total - 5, sold = sold - 5`)
	s.run(exitDrift, repairAll)
	s.wantSaid("task list", true, "offers_too_many", "sold_mismatch")
	s.wantSaid("task show 1", true, "shipping", "`free`")
	s.wantSaid("task show 2", true, "shipping", "`free`")

	s.showOnlyFree()
	s.run(exitDone, repairAll)
	s.wantSaid("task list", false, "offers_too_many", "sold_mismatch")
	s.wantStock(s.at(1, 0), "ACTIVE", 4, 6)
}

func TestAQuotaIsNotAdvisedToMatchTheWarehouse(t *testing.T) {
	t.Parallel()

	s := newOneRowShop(t)
	s.setFree(1000)

	s.wantSaid("reconcile", true, "If this sale is a quota, do nothing.")
	s.run(exitDone, supplyFirst+"--withdraw 5", "Lower your stock by 5 now")
	s.wantSaid("doctor --output json", true, "lower your stock by 5 now")
}
