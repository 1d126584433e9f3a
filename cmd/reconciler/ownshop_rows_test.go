//go:build integration

package main

import (
	"strings"
	"testing"
)

const supplyNext = "sale supply $SKU --version 2 --reason test "

// newCancellingShop has had 4 orders for its 10 units, of which the first 2 are cancelled and restocked.
func newCancellingShop(t *testing.T) *stockShop {
	t.Helper()
	s := newStockShop(t)
	s.allowCancellations()
	s.sell(4)
	s.setCancelled(true, "buyer1", "buyer2")
	return s
}

func (s *stockShop) allowCancellations() {
	s.t.Helper()
	s.sql(`ALTER TABLE public.sales ADD cancelled boolean NOT NULL DEFAULT false;
		CREATE OR REPLACE VIEW seckill.order_evidence AS SELECT rid AS reservation_id, id AS order_id, rid AS request_id, act AS activity_id,
		sku AS sku_id, v AS activity_version, b AS bucket_id, rid AS user_id, NOT cancelled AS active, at AS created_at, false AS paid FROM public.sales`)
}

// setCancelled cancels orders of version 1, or accepts their late payments. Its row's counter follows.
func (s *stockShop) setCancelled(cancelled bool, buyers ...string) {
	s.t.Helper()
	s.sql(`UPDATE public.sales SET cancelled = $1 WHERE rid = ANY ($2)`, cancelled, buyers)
	s.sql(`UPDATE stock SET sold = (SELECT count(*) FROM public.sales WHERE v = 1 AND NOT cancelled) WHERE v = 1`)
}

func (s *stockShop) changeTotals(old, next int) {
	s.t.Helper()
	s.sql(`UPDATE stock SET total = total + CASE v WHEN 1 THEN $1::int ELSE $2::int END`, old, next)
}

// wantSaid checks whether a command's output has each of the texts, whatever its line breaks and exit status.
func (s *stockShop) wantSaid(command string, said bool, texts ...string) {
	s.t.Helper()
	_, stdout, _ := s.program(strings.Fields(command)...)
	for _, text := range texts {
		if strings.Contains(strings.Join(strings.Fields(stdout), " "), text) != said {
			s.t.Errorf("%s: want %q to be said: %t\n%s", command, text, said, stdout)
		}
	}
}

// wantJournal checks the journal, followed by the levels of withheld units.
func (s *stockShop) wantJournal(want string) {
	s.t.Helper()
	var got string
	err := s.db.QueryRow(s.t.Context(), `SELECT coalesce(string_agg(change, ', ' ORDER BY at), '') FROM (
		SELECT kind || ' ' || amount AS change, created_at AS at FROM seckill.stock_supply
		UNION ALL SELECT 'withheld ' || -withheld_level, 'infinity' FROM seckill.scope_allocation WHERE withheld_level <> 0) AS changes`).Scan(&got)
	if err != nil || got != want {
		s.t.Errorf("the journal has %q, want %q: %v", got, want, err)
	}
}

func TestRowsAnOverdraftStaysOffSale(t *testing.T) {
	t.Parallel()

	s := newCancellingShop(t)
	s.roll(capOldRow)
	s.setCancelled(false, "buyer1")

	s.run(exitFailed, supplyNext+"--add 2", "has 7 free, which is 1 too few")
	s.run(exitDone, supplyNext+"--follow", "7 are available")
	s.run(exitDone, supplyNext+"--withdraw 1", "Lower your stock by 1 now")
}

func TestRowsAnAdditionSellsCancelledAndDeliveredUnits(t *testing.T) {
	t.Parallel()

	for name, statement := range map[string]string{"a row for each version": capOldRow, "one row": keepOneRow} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := newCancellingShop(t)
			s.roll(statement)
			s.wantSaid("status", true, "2 cancelled orders")
			s.changeTotals(0, 3)

			s.run(exitDone, supplyNext+"--add 5", "11 are available")
			s.run(exitDone, supplyNext+"--add 5", "applied only once", "11 are available")
			s.wantJournal("supply 5")
			s.wantSaid("status", false, "--add")
		})
	}
}

func TestRowsWithoutAViewALatePaymentAfterARollIsOversold(t *testing.T) {
	t.Parallel()

	s := newStockShop(t)
	s.allowCancellations()
	s.env = append(s.env, "RECONCILER_RETURNS_ENABLED=true", "RECONCILER_RETURNS_GRACE=1ms")
	s.sell(4)
	s.setCancelled(true, "buyer1")
	s.run(exitDone, "reconcile --repair --yes --checks cancelled_order_holds_stock")
	s.roll(capOldRow)
	s.wantStock(s.at(2, 0), "ACTIVE", 7, 0)

	s.sql(`DROP VIEW seckill.stock_evidence`)
	s.setCancelled(false, "buyer1")
	s.run(exitDrift, repairAll)
	s.wantSaid("task list", true, "oversold")
}

func TestRowsThePrintedTotalsLeaveCancelledUnitsInTheOldRow(t *testing.T) {
	t.Parallel()

	s := newCancellingShop(t)
	s.run(exitDone, "sale roll $ACTIVITY", "set the total of version 1 to 4, and that of version 2 to 6")
	s.run(exitDone, "sale roll $ACTIVITY --prepare --output json", `"old_total": 4`, `"new_total": 6`)
	s.sql(`UPDATE stock SET total = 4; INSERT INTO stock SELECT act, sku, 2, 6, 0 FROM stock`)
	s.open()
	s.run(exitDone, "reconcile --deep")

	s.wantSaid("status", true, "2 cancelled orders", "first make room")
	s.run(exitFailed, supplyNext+"--add 2", "2 too few")
	s.changeTotals(-2, 2)
	s.wantSaid("status", true, "--add 2")
	s.run(exitDone, supplyNext+"--add 2", "8 are available")
	s.wantSaid("status", false, "--add")
}

func TestRowsARollPassesOnNoUnitThatStaffHaveSold(t *testing.T) {
	t.Parallel()

	s := newStockShop(t)
	s.sell(2)
	s.sql(`UPDATE stock SET sold = sold + 1`)

	s.run(exitDone, "sale roll $ACTIVITY", "set the total of version 1 to 3, and that of version 2 to 7")
	s.sql(capOldRow, 1)
	s.run(exitDone, "sale roll $ACTIVITY", "offers 7 instead of 8")
	s.wantStock(s.at(2, 0), "ACTIVE", 7, 0)
}

func TestRowsAWriteOffIsWithheldBeforeARollOpens(t *testing.T) {
	t.Parallel()

	for name, statement := range map[string]string{"a row for each version": capOldRow, "one row": keepOneRow} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := newStockShop(t)
			s.sell(2)
			s.changeTotals(-1, 0)
			s.roll(statement)
			s.wantStock(s.at(2, 0), "ACTIVE", 7, 0)
			s.run(exitDone, "reconcile")

			s.changeTotals(0, 1)
			s.run(exitDone, supplyNext+"--follow", "8 are available")
			s.wantJournal("")
		})
	}
}

func TestRowsARollLeavesALargeShortageToTheOperatorIfFollowingIsOff(t *testing.T) {
	t.Parallel()

	s := newOneRowShop(t)
	s.env = append(s.env, "RECONCILER_STOCK_FOLLOW=off")
	s.setFree(2)

	s.run(exitDone, "sale roll $ACTIVITY", "Redis offers 8 more", "--follow")
	s.wantStock(s.at(2, 0), "ACTIVE", 10, 0)
	s.run(exitDone, supplyNext+"--follow", "2 are available")
}

func TestRowsARollGivesNoTotalsForASharedRow(t *testing.T) {
	t.Parallel()

	s := newOneRowShop(t)
	s.sell(2)

	if prepared := s.run(exitDone, "sale roll $ACTIVITY --prepare --output json"); strings.Contains(prepared, "new_total") {
		t.Errorf("the roll gives totals to write:\n%s", prepared)
	}
}

func TestRowsARollNamesPrepareOnlyIfItWasGiven(t *testing.T) {
	t.Parallel()
	s := newCancellingShop(t)

	if said := s.run(exitDone, "sale roll $ACTIVITY", "run this command again."); strings.Contains(said, "--prepare") {
		t.Errorf("the roll names a flag that was not given:\n%s", said)
	}
	s.run(exitDone, "sale roll $ACTIVITY --prepare", "run this command again without --prepare.")
}
