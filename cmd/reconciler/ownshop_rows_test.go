//go:build integration

package main

import (
	"regexp"
	"strings"
	"testing"
)

const supplyNext = "scope supply $SKU --version 2 --reason test "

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

func (s *stockShop) wantJournal(want string) {
	s.t.Helper()
	var got string
	err := s.db.QueryRow(s.t.Context(), `SELECT string_agg(kind || ' ' || amount, ', ' ORDER BY created_at) FROM seckill.stock_supply`).Scan(&got)
	if err != nil || got != want {
		s.t.Errorf("the journal has %q, want %q: %v", got, want, err)
	}
}

func TestRowsAnOverdraftStaysOffSale(t *testing.T) {
	t.Parallel()
	s := newCancellingShop(t)
	s.roll(capOldRow, "separate")
	s.setCancelled(false, "buyer1")

	s.run(exitFailed, supplyNext+"--add 2", "sold 1 units beyond their totals")
	s.run(exitDone, supplyNext+"--follow", "7 are available")
	s.run(exitDone, supplyNext+"--withdraw 1", "Lower your stock by 1 now")
}

func TestRowsStatusWarnsOfDoubtfulUnits(t *testing.T) {
	t.Parallel()
	s := newCancellingShop(t)
	s.roll(capOldRow, "separate")
	s.run(exitDone, supplyNext+"--follow", "8 are available")
	s.setCancelled(false, "buyer1", "buyer2")
	s.changeTotals(2, 0)

	s.run(exitDone, supplyNext+"--follow", "6 are available", "2 free units of the shop's row stay off sale")
	s.wantSaid("status", true, "2 units stay off sale")

	s.run(exitDone, "scope roll $ACTIVITY", "2 free units of the old row are left out")
	s.sql(capOldRow, 2)
	s.open("separate")
	s.run(exitDone, "scope supply $SKU --version 3 --add 2 --reason counted", "8 are available")
	s.wantSaid("status", false, "stay off sale")
}

func TestRowsAPaymentBesideACancellationIsNamed(t *testing.T) {
	t.Parallel()
	s := newCancellingShop(t)
	s.roll(capOldRow, "separate")
	s.run(exitDone, supplyNext+"--follow")
	s.setCancelled(false, "buyer1")
	s.changeTotals(1, -1)
	s.setCancelled(true, "buyer3")
	s.run(exitDone, supplyNext+"--follow", "7 are available")

	const advised = "--add 1 --from-version 1"
	s.wantSaid("status", true, "First count the goods", "either way", advised+` --reason "counted-`)
	s.run(exitFailed, supplyNext+advised)
	s.changeTotals(-1, 1+5) // with a delivery
	s.run(exitDone, supplyNext+advised, "8 are available")
	s.run(exitFailed, supplyNext+advised, "has 0 units left")
	s.wantJournal("carried 2, followed -1, followed 1")
}

func TestRowsAPlainAdditionCarriesArrivedUnits(t *testing.T) {
	t.Parallel()
	for layout, step2 := range map[string]string{"separate": capOldRow, "shared": keepOneRow} {
		t.Run(layout, func(t *testing.T) {
			t.Parallel()
			s := newCancellingShop(t)
			s.roll(step2, layout)
			s.changeTotals(0, 3)

			s.run(exitDone, supplyNext+"--add 5", "11 are available")
			s.run(exitDone, supplyNext+"--add 5", "applied only once", "11 are available")
			s.wantJournal("carried 2, supply 3")
			s.wantSaid("status", false, "was rolled, and has")
		})
	}
}

func TestRowsWithoutAViewACancelledOrderGivesOneUnit(t *testing.T) {
	t.Parallel()
	s := newCancellingShop(t)
	s.roll(capOldRow, "separate")
	s.sql(`DROP VIEW seckill.stock_evidence; DELETE FROM public.sales WHERE NOT cancelled`)

	const carry = supplyNext + "--add 2 --from-version 1 --total-raised"
	s.run(exitDone, carry, "8 are available")
	s.run(exitFailed, carry, "has 0 units left")

	s.setCancelled(false, "buyer1")
	s.wantSaid("reconcile --output json", true, "that can hide late payments, so count the goods")
}

func TestRowsUnitsLeftOutAtARollStayNamed(t *testing.T) {
	t.Parallel()
	s := newCancellingShop(t)
	s.run(exitDone, "scope roll $ACTIVITY", "set the total of version 1 to 2, and that of version 2 to 8")
	s.run(exitDone, "scope roll $ACTIVITY --prepare --output json", `"old_total": 2`, `"new_total": 8`)
	s.sql(capOldRow, 1)
	s.changeTotals(0, -2)
	s.run(exitDone, "scope roll $ACTIVITY", "changed by -2", "set the total of version 2 to 8")

	const reconcile = "reconcile --output json"
	s.changeTotals(0, 5)
	s.run(exitDone, supplyNext+"--follow", "11 are available")
	s.wantSaid(reconcile, true, "2 units of cancelled orders of earlier versions are in no row")

	s.changeTotals(0, 2)
	s.run(exitDone, supplyNext+"--add 2", "13 are available")
	s.wantSaid(reconcile, false, "in no row")
	s.wantJournal("followed 5, carried 2")
}

// advisedAddition returns the command that `status` shows for one doubtful unit.
func (s *stockShop) advisedAddition() string {
	s.t.Helper()
	_, stdout, _ := s.program("status")
	advice := regexp.MustCompile(`--add\s+1\s+--reason\s+"(\S+)"`).FindStringSubmatch(stdout)
	if advice == nil {
		s.t.Fatalf("status advises no addition:\n%s", stdout)
	}

	return "scope supply $SKU --version 2 --add 1 --reason " + advice[1]
}

func TestRowsTheAdviceEndsEachDoubt(t *testing.T) {
	t.Parallel()
	s := newCancellingShop(t)
	s.roll(capOldRow, "separate")
	s.run(exitDone, supplyNext+"--follow", "8 are available")

	for _, buyer := range []string{"buyer1", "buyer2"} {
		s.setCancelled(false, buyer)
		s.changeTotals(1, 0)
		s.run(exitDone, supplyNext+"--follow", "7 are available")
		if buyer == "buyer2" { // the doubt outlasts the old version
			s.sql(`UPDATE seckill.scope SET starts_at = now() - interval '3 days', ends_at = now() - interval '2 days', retention_until = now() - interval '1 day'
				WHERE activity_version = 1`)
		}

		command := s.advisedAddition()
		s.run(exitDone, command, "8 are available")
		s.run(exitDone, command, "applied only once", "8 are available")
	}

	s.changeTotals(0, 2)
	s.run(exitDone, supplyNext+"--follow", "10 are available")
}

func TestRowsStatusAsksForAnUnknownLayoutFirst(t *testing.T) {
	t.Parallel()
	s := newStockShop(t)
	s.allowCancellations()
	s.sell(2)
	s.setCancelled(true, "buyer1", "buyer2")
	s.roll(keepOneRow, "unknown")
	s.changeTotals(0, -1)

	s.wantSaid("status", true, "this number is a guess", "--version 2 --stock-layout shared")
	s.run(exitFailed, supplyNext+"--add 2 --from-version 1", "count the goods before you raise the total")
	s.run(exitDone, "scope roll $SKU --version 2 --stock-layout shared")

	const advised = "--add 1 --from-version 1"
	s.wantSaid("status", true, advised)
	s.run(exitDone, supplyNext+advised, "9 are available")
	s.wantSaid("status", false, "was rolled, and has")
}

func TestRowsARollRefusesAnUnrecordedOfflineSale(t *testing.T) {
	t.Parallel()
	s := newStockShop(t)
	s.sell(2)
	s.sql(`UPDATE stock SET sold = sold + 1`)

	s.run(exitFailed, "scope roll $ACTIVITY", "cannot determine the remaining stock")
}

func TestRowsAWriteOffIsStillReportedAfterARoll(t *testing.T) {
	t.Parallel()
	for layout, step2 := range map[string]string{"separate": capOldRow, "shared": keepOneRow} {
		t.Run(layout, func(t *testing.T) {
			t.Parallel()
			s := newStockShop(t)
			s.sell(2)
			s.changeTotals(-1, 0)
			s.roll(step2, layout)

			s.run(exitDrift, "reconcile --output json", "Redis offers 1 units that the shop lacks")
			s.run(exitDone, supplyNext+"--follow", "7 are available")
			s.run(exitDone, "reconcile")
		})
	}
}

func TestRowsARollGivesNoTotalsForASharedRow(t *testing.T) {
	t.Parallel()
	s := newCancellingShop(t)
	s.roll(keepOneRow, "shared")

	s.run(exitDone, "scope roll $ACTIVITY", "one row per SKU, change no total")
	if prepared := s.run(exitDone, "scope roll $ACTIVITY --prepare --output json"); strings.Contains(prepared, "new_total") {
		t.Errorf("the roll gives totals to write:\n%s", prepared)
	}
}

func TestRowsARollNamesPrepareOnlyIfItWasGiven(t *testing.T) {
	t.Parallel()
	s := newCancellingShop(t)

	if said := s.run(exitDone, "scope roll $ACTIVITY", "run this command again."); strings.Contains(said, "--prepare") {
		t.Errorf("the roll names a flag that was not given:\n%s", said)
	}
	s.run(exitDone, "scope roll $ACTIVITY --prepare", "run this command again without --prepare.")
}
