//go:build integration

package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/devstack/stacktest"
)

const (
	releaseMissing = approveKind + "order_missing --action release"
	// What shops do between the steps of a roll. $1 is the old version.
	capOldRow  = `WITH old AS (UPDATE stock SET total = sold WHERE v = $1) INSERT INTO stock SELECT act, sku, v + 1, total - sold, 0 FROM stock WHERE v = $1`
	dropOldRow = `UPDATE stock SET v = v + 1, total = total - sold, sold = 0 WHERE v = $1`
	keepOneRow = `UPDATE stock SET v = v + 1 WHERE v = $1`
)

// stockShop is an [ownShop] of 10 units with a stock table.
type stockShop struct {
	*ownShop
	version int64
	buyers  int
}

func newStockShop(t *testing.T) *stockShop {
	t.Helper()
	s := &stockShop{ownShop: newOwnShop(t, 1), version: 1}
	s.sql(`CREATE TABLE public.stock (act text, sku text, v bigint, total bigint, sold bigint);
		DROP VIEW IF EXISTS seckill.stock_evidence;
		CREATE VIEW seckill.stock_evidence AS SELECT act AS activity_id, sku AS sku_id, v AS activity_version, total, sold FROM public.stock;
		GRANT SELECT ON seckill.stock_evidence TO seckill_daemon, seckill_operator`)
	s.sql(`INSERT INTO stock VALUES ($1, $2, 1, 10, 0)`, s.scope.ActivityID, s.scope.SKUID)
	return s
}

func (s *stockShop) sell(n int) {
	s.t.Helper()
	for range n {
		s.buyers++
		s.buy(s.at(s.version, 0), fmt.Sprint("buyer", s.buyers))
	}
	s.sql(`UPDATE stock SET sold = sold + $1 WHERE v = $2`, n, s.version)
}

// roll takes the three steps, and expects the layout that the last one prints.
func (s *stockShop) roll(step2, layout string) {
	s.t.Helper()
	s.run(exitDone, "scope roll $ACTIVITY", "prepared")
	s.sql(step2, s.version)
	s.open(layout)
}

func (s *stockShop) open(layout string) {
	s.t.Helper()
	s.run(exitDone, "scope roll $ACTIVITY --old-stock-capped", "Stock layout "+layout)
	s.version++
}

// deleteNewestOrders deletes n orders, and restocks some of their units.
func (s *stockShop) deleteNewestOrders(n, restocked int) {
	s.t.Helper()
	for i := range n {
		s.sql(`DELETE FROM public.sales WHERE rid = $1`, fmt.Sprint("buyer", s.buyers-i))
	}
	s.sql(`UPDATE stock SET sold = sold - $1 WHERE v = $2`, restocked, s.version)
	s.run(exitDrift, repairAll)
}

// The shop archives as many orders as the old version has sold, so that a row of the new version alone counts exactly the
// orders of both.
func TestAfterARollOnlyRestockedOrdersAreReleased(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ step2, layout string }{
		"a row for each version": {capOldRow, "separate"},
		"the old row is dropped": {dropOldRow, "separate"},
		"one row":                {keepOneRow, "shared"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStockShop(t)
			s.sell(2)
			s.roll(c.step2, c.layout)
			s.sell(5)
			s.deleteNewestOrders(2, 0)
			s.run(exitDone, "scope show $ACTIVITY", "Stock layout "+c.layout)
			s.run(exitFailed, releaseMissing, "may not be restocked")
			s.wantStock(s.at(2, 0), "ACTIVE", 3, 5)

			s.sql(`UPDATE stock SET sold = sold - 2 WHERE v = 2`)
			s.run(exitDone, releaseMissing)
			s.wantStock(s.at(2, 0), "ACTIVE", 5, 3)
		})
	}
}

func TestCancellationsDoNotMakeTheNewRowASharedOne(t *testing.T) {
	t.Parallel()
	s := newStockShop(t)
	s.allowCancellations()
	s.sell(3)
	s.roll(dropOldRow, "separate")
	s.sell(5)
	s.sql(`UPDATE public.sales SET cancelled = true WHERE rid IN ('buyer7', 'buyer8')`) // without a restock
	s.program("reconcile", "--deep", "--repair", "--yes")
	var runs, tasks int
	err := s.db.QueryRow(t.Context(), `SELECT (SELECT count(*) FROM seckill.reconcile_run), (SELECT count(*) FROM seckill.manual_task)`).Scan(&runs, &tasks)
	if err != nil || runs == 0 || tasks > 0 {
		t.Errorf("%d reconciliations opened %d tasks in a healthy shop: %v", runs, tasks, err)
	}
}

func TestAnUnknownLayoutRefusesAReleaseUntilItIsStated(t *testing.T) {
	t.Parallel()
	for name, roll := range map[string]func(*stockShop){
		"nothing was sold": func(s *stockShop) { s.roll(dropOldRow, "unknown") },
		"an older program closed the old version": func(s *stockShop) {
			s.sell(2)
			s.run(exitDone, "scope roll $ACTIVITY")
			s.sql(`UPDATE seckill.scope_allocation SET closed_total = NULL, closed_sold = NULL`)
			s.sql(dropOldRow, 1)
			s.open("unknown")
		},
		"an older program opened the new version": func(s *stockShop) {
			s.sell(2)
			s.roll(dropOldRow, "separate")
			s.sql(`UPDATE seckill.scope_allocation SET stock_layout = NULL`)
			s.run(exitDone, "scope roll $ACTIVITY --version 2 --old-stock-capped", "Stock layout unknown")
		},
		"the shop replaced its row after the roll": func(s *stockShop) {
			s.sell(2)
			s.roll(keepOneRow, "shared")
			s.sql(`UPDATE stock SET total = 8, sold = 0`)
			s.run(exitFailed, "scope roll $ACTIVITY --stock-layout shared", "contradicts")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStockShop(t)
			roll(s)
			s.sell(3)
			s.deleteNewestOrders(1, 1)
			state := fmt.Sprintf("scope roll --activity %s --sku %s --version 2 --stock-layout separate", s.scope.ActivityID, s.scope.SKUID)
			refusal := s.run(exitFailed, releaseMissing)
			if !strings.Contains(strings.Join(strings.Fields(refusal), " "), state) {
				t.Fatalf("the refusal does not name %q:\n%s", state, refusal)
			}
			s.run(exitDone, state+" --actor alice --reason checked", "Stock layout separate")
			var audited string
			err := s.db.QueryRow(t.Context(), `SELECT string_agg(concat_ws(' ', actor, reason, detail ->> 'layout_before', detail ->> 'layout'), ',')
				FROM seckill.audit_log WHERE action = 'stock_layout_stated'`).Scan(&audited)
			if err != nil || audited != "alice checked unknown separate" {
				t.Errorf("the audit trail has %q: %v", audited, err)
			}
			s.run(exitDone, releaseMissing, "applied")
		})
	}
}

func TestRepeatedStepsOfARollKeepItsFirstReading(t *testing.T) {
	t.Parallel()
	s := newStockShop(t)
	s.sell(2)
	s.run(exitFailed, "scope roll $ACTIVITY --stock-layout shared", "only to retained versions that a roll has joined")
	s.run(exitDone, "scope roll $ACTIVITY")
	s.run(exitFailed, "scope roll $ACTIVITY --stock-layout shared", "version 2 is not open yet")
	s.sql(dropOldRow, 1)
	s.run(exitDone, "scope roll $ACTIVITY --prepare", "prepared")
	s.run(exitFailed, "scope roll $ACTIVITY", "--old-stock-capped if", "shows no row for the old version")
	s.open("separate")

	s.sell(2) // the row now has the counter that the old one had
	s.run(exitDone, "scope roll $ACTIVITY --version 2 --old-stock-capped", "Stock layout separate")
	s.run(exitFailed, "scope roll $ACTIVITY --stock-layout both", "is shared if")
	s.run(exitFailed, "scope roll $ACTIVITY --stock-layout shared --old-stock-capped", "old-stock-capped")
	s.run(exitFailed, "scope roll $ACTIVITY --stock-layout shared --sku other", "no such sale")
}

func TestOneRowStaysSharedOverSeveralRolls(t *testing.T) {
	t.Parallel()
	s := newStockShop(t)
	s.sell(2)
	s.roll(keepOneRow, "shared")
	s.sell(1)
	s.sql(`UPDATE stock SET v = 1`) // the view shows it under the first version again
	s.run(exitDone, "scope roll $ACTIVITY", "prepared")
	s.open("shared")
	s.run(exitDone, "scope show $ACTIVITY --output json", `"stock_layouts"`, `"shared"`)
	s.run(exitDone, "reconcile --deep")
}

func TestRowsThatAreSplitLaterBecomeSeparate(t *testing.T) {
	t.Parallel()
	s := newStockShop(t)
	s.sell(2)
	s.roll(keepOneRow, "shared")
	s.sql(`UPDATE stock SET v = 1`)
	s.sql(capOldRow, 1)
	s.run(exitFailed, "scope roll $ACTIVITY --stock-layout shared", "contradicts")
	s.run(exitDone, "scope show $ACTIVITY", "Stock layout unknown")
	s.run(exitDone, "reconcile")
	s.run(exitDone, "scope show $ACTIVITY", "Stock layout separate")
}

func TestAContradictedLayoutStaysUnknown(t *testing.T) {
	t.Parallel()
	s := newStockShop(t)
	s.sell(2)
	s.roll(keepOneRow, "shared")
	s.sql(`UPDATE stock SET total = 8, sold = 0`)
	s.sell(3)
	s.run(exitDone, "reconcile --no-store")
	s.run(exitDone, "scope show $ACTIVITY", "Stock layout shared")
	s.run(exitDone, "reconcile")

	s.sql(`UPDATE stock SET total = 10`) // with this delivery and the archived orders, both numbers fit a shared row again
	s.deleteNewestOrders(2, 0)
	s.run(exitDone, "scope show $ACTIVITY", "Stock layout unknown")
	s.run(exitFailed, releaseMissing, "--stock-layout")
	s.wantStock(s.at(2, 0), "ACTIVE", 5, 3)
}

// lock begins a transaction that keeps all readers out of a table.
func (s *stockShop) lock(table string) pgx.Tx {
	s.t.Helper()
	tx, err := s.db.Begin(s.t.Context())
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = tx.Rollback(context.WithoutCancel(s.t.Context())) })
	if _, err := tx.Exec(s.t.Context(), `LOCK `+table); err != nil {
		s.t.Fatal(err)
	}
	return tx
}

func TestOrdersThatCommitDuringTheCheckDoNotContradictASharedRow(t *testing.T) {
	t.Parallel()
	s := newStockShop(t)
	s.sell(1)
	s.roll(keepOneRow, "shared")
	tx := s.lock("public.sales")
	_, err := tx.Exec(t.Context(), `WITH counted AS (UPDATE stock SET sold = sold + 1 RETURNING act, sku)
		INSERT INTO public.sales SELECT 'late', 'late', act, sku, 2, 0 FROM counted`)
	if err != nil {
		t.Fatal(err)
	}
	var status int
	var stderr string
	var command sync.WaitGroup
	command.Go(func() {
		status, _, stderr = s.program("scope", "roll", "--activity", s.scope.ActivityID, "--stock-layout", "shared")
	})
	stacktest.Await(t, "the command has read the row, and waits for the orders", func() (waits bool) {
		return s.db.QueryRow(t.Context(), `SELECT count(*) > 0 FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'relation'`).
			Scan(&waits) == nil && waits
	})
	err = tx.Commit(t.Context())
	command.Wait()
	if err != nil || status != exitDone {
		t.Errorf("status %d, %v: %s", status, err, stderr)
	}
}

func TestShowingTheLayoutWaitsForNoTableOfTheShop(t *testing.T) {
	t.Parallel()
	s := newStockShop(t)
	s.sell(2)
	s.roll(keepOneRow, "shared")
	if stdout := s.run(exitDone, "scope show $ACTIVITY", "Stock layout shared"); strings.Contains(stdout, "layout") {
		t.Errorf("the layout is among the table's rows:\n%s", stdout)
	}
	s.lock("public.sales")
	s.run(exitDone, "scope show $ACTIVITY --output json", `"stock_layouts"`, `"shared"`)
	s.run(exitDone, "scope show $ACTIVITY", "Stock layout shared", "cannot add up the versions", "lock timeout")
	s.lock("public.stock")
	s.run(exitDone, "scope show $ACTIVITY", "ACTIVE", "the stock layout is not shown")
	s.run(exitDone, "scope show $ACTIVITY --output json", "ACTIVE", "the stock layout is not shown", "lock timeout")
}

func TestAShopWithoutAStockViewHearsOfNoLayout(t *testing.T) {
	t.Parallel()
	s := newOwnShop(t, 1)
	s.sql(`DROP VIEW IF EXISTS seckill.stock_evidence`)
	s.run(exitDone, "scope roll $ACTIVITY", "prepared")
	for _, command := range [][]string{{"roll", "--old-stock-capped"}, {"show"}, {"show", "--output", "json"}} {
		status, stdout, stderr := s.program(slices.Concat([]string{"scope"}, command, []string{"--activity", s.scope.ActivityID})...)
		if status != exitDone || strings.Contains(stdout+stderr, "layout") {
			t.Errorf("%s: status %d\n%s%s", command, status, stdout, stderr)
		}
	}
}

func TestResumingAPreparedVersionRecordsItsLayout(t *testing.T) {
	t.Parallel()
	s := newStockShop(t)
	s.sell(2)
	s.run(exitDone, "scope roll $ACTIVITY", "prepared")
	s.sql(dropOldRow, 1)
	s.run(exitDone, "scope resume $SKU --version 2")
	s.run(exitDone, "scope show $SKU --version 2", "Stock layout separate")
}

// The row has units beyond the second round, so the archived order passes for a sale of the first.
func TestEarlierSalesProveNoRestock(t *testing.T) {
	t.Parallel()

	s := newOneRowShop(t)
	s.sell(2)
	s.startSecondRound(5)
	s.sell(3)

	s.deleteNewestOrders(1, 0)
	s.run(exitFailed, releaseMissing, "the restock cannot be checked")

	s.sql(`UPDATE stock SET total = 8, sold = 2`) // restocked, and without the first round
	s.run(exitDone, releaseMissing)

	// A SKU has no version in this view until it is created.
	s.sql(`INSERT INTO stock SELECT act, 'stocked', 2, 10, 0 FROM stock`)
	for sku, warns := range map[string]bool{"stocked": false, "unstocked": true} {
		create := fmt.Sprintf("scope create --activity %s --sku %s --version 2 --total 10 --starts now --ends +1h --dry-run", s.scope.ActivityID, sku)
		if _, stdout, stderr := s.program(strings.Fields(create)...); strings.Contains(stdout+stderr, "has no stock row") != warns {
			t.Errorf("SKU %s: want a warning: %t\n%s%s", sku, warns, stdout, stderr)
		}
	}
}
