//go:build integration

package main

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
)

const (
	releaseMissing = approveKind + "order_missing --action release"
	// What shops do while a roll has stopped. $1 is the old version.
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

// roll expects the roll to stop for a row, which the statement gives it, and runs it again.
func (s *stockShop) roll(statement string) {
	s.t.Helper()

	s.run(exitDone, s.rollCommand(), "prepared")
	s.sql(statement, s.version)
	s.open()
}

func (s *stockShop) rollCommand() string {
	return fmt.Sprint("sale roll $ACTIVITY --version ", s.version+1)
}

// open expects one command to open the next version.
func (s *stockShop) open() {
	s.t.Helper()

	s.run(exitDone, s.rollCommand()+" --output json", `"prepared": false`)
	s.sql(keepOneRow+` AND NOT EXISTS (SELECT FROM stock WHERE v > $1)`, s.version) // for [stockShop.sell]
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

func TestAfterARollOnlyRestockedOrdersAreReleased(t *testing.T) {
	t.Parallel()
	for name, statement := range map[string]string{"a row for each version": capOldRow, "one row": keepOneRow} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newStockShop(t)
			s.sell(2)
			s.roll(statement)
			s.sell(5)
			s.deleteNewestOrders(2, 0)
			s.run(exitFailed, releaseMissing, "may not be restocked")
			s.wantStock(s.at(2, 0), "ACTIVE", 3, 5)

			s.sql(`UPDATE stock SET sold = sold - 2 WHERE v = 2`)
			s.run(exitDone, releaseMissing)
			s.wantStock(s.at(2, 0), "ACTIVE", 5, 3)
		})
	}
}

// The shop drops the old row, and archives as many orders as the old version has sold. The new row then counts exactly the
// orders of both versions, as a shared one would after a restock.
func TestReleasedUnitsThatTheShopLacksAreWithheld(t *testing.T) {
	t.Parallel()

	s := newStockShop(t)
	s.sell(2)
	s.roll(dropOldRow)
	s.sell(5)
	s.deleteNewestOrders(2, 0)

	s.run(exitDone, releaseMissing)
	s.program(strings.Fields(repairAll)...)
	s.wantStock(s.at(2, 0), "ACTIVE", 3, 3)
}

func TestCancellationsWithoutARestockOpenNoTaskAfterARoll(t *testing.T) {
	t.Parallel()
	s := newStockShop(t)
	s.allowCancellations()
	s.sell(3)
	s.roll(dropOldRow)
	s.sell(5)
	s.sql(`UPDATE public.sales SET cancelled = true WHERE rid IN ('buyer7', 'buyer8')`) // without a restock
	s.program("reconcile", "--deep", "--repair", "--yes")
	var runs, tasks int
	err := s.db.QueryRow(t.Context(), `SELECT (SELECT count(*) FROM seckill.reconcile_run), (SELECT count(*) FROM seckill.manual_task)`).Scan(&runs, &tasks)
	if err != nil || runs == 0 || tasks > 0 {
		t.Errorf("%d reconciliations opened %d tasks in a healthy shop: %v", runs, tasks, err)
	}
}

func TestOneRowRollsInOneCommand(t *testing.T) {
	t.Parallel()

	s := newOneRowShop(t)
	s.open() // before the first sale
	s.sell(2)
	s.run(exitFailed, "sale roll $ACTIVITY", "may be a repeat", "--version 3`")
	s.wantStock(s.at(2, 0), "ACTIVE", 8, 2)

	s.open()
	s.sell(1)
	s.wantStock(s.at(3, 0), "ACTIVE", 7, 1)
	s.run(exitDone, "reconcile --deep")
}

func TestWithoutAStockViewARollTakesTwoRuns(t *testing.T) {
	t.Parallel()

	s := newOwnShop(t, 1)
	s.sql(`DROP VIEW IF EXISTS seckill.stock_evidence`)
	s.buy(s.scope, "ann")

	s.run(exitDone, "sale roll $ACTIVITY", "prepared", "set the total of version 1 to 1, and that of version 2 to 9")
	s.wantStock(s.at(2, 0), "PREPARED", 9, 0)
	s.run(exitDone, "sale roll $ACTIVITY")
	s.wantStock(s.at(2, 0), "ACTIVE", 9, 0)
	s.run(exitFailed, "sale roll $ACTIVITY", "may be a repeat")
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

func TestShowingARolledSaleWaitsForNoTableOfTheShop(t *testing.T) {
	t.Parallel()

	s := newStockShop(t)
	s.sell(2)
	s.roll(keepOneRow)

	for _, table := range []string{"public.sales", "public.stock"} {
		s.lock(table)
		s.run(exitDone, "sale show $ACTIVITY --output json", "ACTIVE")
		s.run(exitDone, "sale show $ACTIVITY", "ACTIVE", "cannot add up the versions", "lock timeout")
	}
}

func TestADeletedOrderOfASecondRoundNeedsItsRestock(t *testing.T) {
	t.Parallel()

	s := newOneRowShop(t)
	s.sell(2)
	s.startSecondRound(5)
	s.sell(3)

	s.deleteNewestOrders(1, 0)
	s.run(exitFailed, releaseMissing, "may not be restocked")

	s.sql(`UPDATE stock SET total = 8, sold = 2`) // restocked, and without the first round
	s.run(exitDone, releaseMissing)

	// A SKU has no version in this view until it is created.
	s.sql(`INSERT INTO stock SELECT act, 'stocked', 2, 10, 0 FROM stock`)
	for sku, warns := range map[string]bool{"stocked": false, "unstocked": true} {
		create := fmt.Sprintf("sale create --activity %s --sku %s --version 2 --total 10 --starts now --ends +1h --dry-run", s.scope.ActivityID, sku)
		if _, stdout, stderr := s.program(strings.Fields(create)...); strings.Contains(stdout+stderr, "has no stock row") != warns {
			t.Errorf("SKU %s: want a warning: %t\n%s%s", sku, warns, stdout, stderr)
		}
	}
}
