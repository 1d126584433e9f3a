package migrations_test

import (
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"
)

func TestACrowdGetsExactlyTheQuota(t *testing.T) {
	t.Parallel()
	layouts := map[string]layout{"flat": flatOrders, "partitioned": partitionedOrders, "items": headersAndItems}

	for name, l := range layouts {
		for _, isolation := range []string{"read committed", "repeatable read", "serializable"} {
			t.Run(name+"/"+isolation, func(t *testing.T) {
				t.Parallel()
				s := newQuotaShop(t, l)
				s.wantExactlyTheQuota(t, s.consumerURL, isolation, placeOrder, ownConsumer)
			})
		}
	}
}

func TestTheQuotaAddsNoDeadlockWithTheShopsRow(t *testing.T) {
	t.Parallel()
	s := newQuotaShop(t, flatOrders)
	exec(t, s.owner, `CREATE TABLE adopter.stock AS SELECT 0 AS sold;
		CREATE FUNCTION adopter.row_first(m jsonb) RETURNS text LANGUAGE plpgsql AS $$ BEGIN `+deductStock+insertFlat+` RETURN 'ordered'; END $$;
		CREATE FUNCTION adopter.row_last(m jsonb) RETURNS text LANGUAGE plpgsql AS $$ BEGIN `+insertFlat+deductStock+` RETURN 'ordered'; END $$`)

	s.wantExactlyTheQuota(t, s.consumerURL, "read committed", ownConsumer,
		`SELECT adopter.row_first($1::jsonb)`, `SELECT adopter.row_last($1::jsonb)`, `SELECT seckill.place_order($1::jsonb, 'adopter.row_last')`)
}

func TestPlaceOrderRecordsTheRefusalOfAFullSale(t *testing.T) {
	t.Parallel()
	s := newQuotaShop(t, flatOrders)
	s.register(t, 2, 1)

	wantDeliveries(t, s.consumer, "r1", "ordered", "duplicate")
	wantDeliveries(t, s.consumer, "r2", "refused", "too_late")
	wantDeliveries(t, s.consumer, "r1", "duplicate")

	if claim := get[string](t, s.super, `SELECT outcome || ' ' || reason FROM seckill.reservation_claim WHERE reservation_id = 'r2'`); claim != "REJECTED sale_is_full" {
		t.Errorf("the claim is %s", claim)
	}
}

// Each case follows a sell-out of 5 units and a refusal.
func TestWhatMakesRoomInAFullSale(t *testing.T) {
	t.Parallel()
	const twoOrders = ` WHERE rid IN ('r1', 'r2')`

	for name, c := range map[string]struct {
		change string
		atOnce bool
		orders int // of 4 more buyers
	}{
		"nothing":         {change: `SELECT`},
		"an addition":     {change: `UPDATE seckill.scope SET added = 3`, atOnce: true, orders: 3},
		"cancellations":   {change: `UPDATE adopter.orders SET active = false` + twoOrders, orders: 2},
		"unknown status":  {change: `UPDATE adopter.orders SET active = NULL` + twoOrders, orders: 2},
		"archived orders": {change: `DELETE FROM adopter.orders` + twoOrders, orders: 2},
		"an import":       {change: `UPDATE seckill.scope SET imported = true`, orders: 4},
		"the retention's end": {
			change: `UPDATE seckill.scope SET ends_at = now() - interval '1 s', retention_until = now() - interval '1 s'`, orders: 4,
		},
		"a journal that may have lost units": {change: `UPDATE seckill.scope_allocation SET quota_unknown = true`, orders: 4},
		"a suspended view":                   {change: `SELECT seckill.suspend_evidence()`, orders: 4},
		"an unreadable view":                 {change: `REVOKE SELECT ON adopter.orders FROM adopter_migrator`, orders: 4},
		"a view that fails": {
			change: `SET LOCAL search_path = seckill; CREATE MATERIALIZED VIEW adopter.copy AS TABLE order_evidence WITH NO DATA;
				GRANT SELECT ON adopter.copy TO PUBLIC; CREATE OR REPLACE VIEW order_evidence AS TABLE adopter.copy`,
			orders: 4,
		},
		"a restore that the daemon has not seen": {
			change: `INSERT INTO seckill.server_identity (system_identifier, timeline, wal_position) VALUES (1, 1, '0/0')`, orders: 4,
		},
		"a restore that the daemon has not compared": {
			change: `INSERT INTO seckill.manual_task (kind, cause, count) VALUES ('postgres_changed', 'claims_lost', 1)`, orders: 4,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newQuotaShop(t, flatOrders)
			s.register(t, 1, 5)
			s.wantOrdersOf(t, 6, 1, 5)

			exec(t, s.super, c.change)
			if !c.atOnce {
				s.letASecondPass(t)
			}
			s.wantOrdersOf(t, 4, 1, c.orders)
		})
	}
}

// Each case follows 2 orders of a quota of 100, so the session has a share.
func TestWhatTakesRoomFromASale(t *testing.T) {
	t.Parallel()
	const (
		asRestore = `SET LOCAL session_replication_role = replica; `
		manyRows  = `INSERT INTO adopter.orders (rid, activity, sku, version, active) SELECT 'x' || n, 'a', `
		withhold  = `UPDATE seckill.scope SET withdrawn = 97; UPDATE seckill.scope_allocation SET allocated = total, total = 0;
			INSERT INTO seckill.stock_supply (supply_id, activity_id, sku_id, activity_version, bucket_id, amount, booked, state, request_id, reason, created_by, kind)
			VALUES ('w', 'a', 's', 1, 0, -97, 97, 'DONE', 'q', 'test', 'test', 'withheld')`
	)

	for name, c := range map[string]struct {
		changes []string
		atOnce  bool
		orders  int // of 4 more buyers
	}{
		"a withdrawal":   {changes: []string{`UPDATE seckill.scope SET withdrawn = 97`}, atOnce: true, orders: 1},
		"a roll":         {changes: []string{`UPDATE seckill.scope_allocation SET moved_at = now(), kept = 4`}, atOnce: true, orders: 2},
		"withheld units": {changes: []string{withhold}, atOnce: true, orders: 4},
		"a restore":      {changes: []string{asRestore + manyRows + `'s', 1, true FROM generate_series(1, 200) AS n`}},
		"late payments": {
			changes: []string{manyRows + `'s', 1, false FROM generate_series(1, 200) AS n`, `UPDATE adopter.orders SET active = true`},
		},
		"regular orders": {
			changes: []string{`INSERT INTO adopter.orders (activity, sku, version) SELECT 'a', 's', 1 FROM generate_series(1, 200)`}, orders: 4,
		},
		"orders that staff moved here": {
			changes: []string{manyRows + `'other', 1, true FROM generate_series(1, 200) AS n`, `UPDATE adopter.orders SET sku = 's'`}, orders: 4,
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newQuotaShop(t, flatOrders)
			s.register(t, 1, 100)
			s.wantOrdersOf(t, 2, 1, 2)

			for _, change := range c.changes {
				exec(t, s.super, change)
			}
			if !c.atOnce {
				s.letASecondPass(t)
			}
			s.wantOrdersOf(t, 4, 1, c.orders)
		})
	}
}

func TestAFullSalesOrdersCanBeRenumberedAndBackfilled(t *testing.T) {
	t.Parallel()
	s := newQuotaShop(t, partitionedOrders)
	s.register(t, 1, 2)
	s.wantOrdersOf(t, 3, 1, 2)

	exec(t, s.owner, `SELECT seckill.remove_order_fence('adopter.orders')`)
	s.wantOrdersOf(t, 2, 1, 2)
	exec(t, s.owner, `SELECT seckill.install_order_fence('adopter.orders', 'rid', 'id', $1)`, mappedColumns)
	exec(t, s.owner, backfillFence)
	exec(t, s.consumer, `UPDATE adopter.orders SET id = id + 100`)

	if claims := get[int](t, s.super, `SELECT count(*) FROM seckill.reservation_claim WHERE order_id::int > 100`); claims != 4 {
		t.Errorf("%d claims have their new number, want 4", claims)
	}
	if room := get[int](t, s.daemon, `SELECT seckill.quota_room('a', 's', 1)`); room != -2 {
		t.Errorf("the room is %d, want -2", room)
	}
}

func TestOrdersWithoutAVersionCountForTheVersionsThatCanHaveThem(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct {
		change string // after version 1 has sold 2 of 3 units, and version 2 was opened with 5
		orders int
	}{
		"both versions":           {`SELECT`, 6},
		"the later has not begun": {`UPDATE seckill.scope SET starts_at = now() + interval '1 hour' WHERE activity_version = 2`, 1},
		"the earlier is drained":  {`UPDATE seckill.scope SET state = 'CLOSED', drained_at = now() WHERE activity_version = 1`, 5},
		"the earlier has ended":   {`UPDATE seckill.scope SET ends_at = now(), drained_at = now() WHERE activity_version = 1`, 6},
		"the earlier is imported": {`UPDATE seckill.scope SET imported = true WHERE activity_version = 1`, 9},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newQuotaShop(t, flatOrders)
			s.register(t, 1, 3)
			s.wantOrdersOf(t, 2, noVersion, 2)

			s.register(t, 2, 5)
			exec(t, s.daemon, c.change)
			s.wantOrdersOf(t, 9, noVersion, c.orders)
		})
	}
}

func TestAFullOrOverdrawnRoundCostsTheNextNoBuyer(t *testing.T) {
	t.Parallel()
	s := newQuotaShop(t, flatOrders)
	s.register(t, 1, 3)
	exec(t, s.consumer, `INSERT INTO adopter.orders (rid, activity, sku, version, active) SELECT 'x' || n, 'a', 's', 1, false FROM generate_series(1, 3) AS n`)
	s.wantOrdersOf(t, 4, 1, 3)

	exec(t, s.owner, `UPDATE adopter.orders SET active = true`)
	s.wantOrdersOf(t, 1, noVersion, 0)

	s.register(t, 2, 5)
	s.wantOrdersOf(t, 7, noVersion, 5)
}

func TestEachVersionHasItsOwnQuota(t *testing.T) {
	t.Parallel()

	for name, l := range map[string]layout{"mapped": flatOrders, "unmapped": unmappedVersions} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newQuotaShop(t, l)
			s.register(t, 1, 40)
			s.register(t, 2, 50)

			for range 4 {
				s.wantOrdersOf(t, 10, 1, 10)
				s.wantOrdersOf(t, 10, 2, 10)
			}
			s.wantOrdersOf(t, 5, 1, 0)
			s.wantOrdersOf(t, 15, 2, 10)
			s.wantOrdersOf(t, 5, 3, 5) // unregistered
		})
	}
}

func TestTheShopsImmediateConstraintsChangeNothing(t *testing.T) {
	t.Parallel()
	const immediately = `SET CONSTRAINTS ALL IMMEDIATE; `

	items := headersAndItems
	items.insert = immediately + items.insert
	s := newQuotaShop(t, items)
	s.register(t, 1, 3)
	s.wantOrdersOf(t, 8, 1, 3)

	s = newQuotaShop(t, flatOrders)
	s.register(t, 1, 5)
	refused(t, s.consumer, "SK004", immediately+strings.Replace(orderBatch, "$1", "7", 1))
	s.wantOrdersOf(t, 6, 1, 5)
}

const orderBatch = `INSERT INTO adopter.orders (rid, activity, sku, version) SELECT gen_random_uuid(), 'a', 's', 1 FROM generate_series(1, $1::int)`

func TestABatchThatDoesNotFitCostsNoBuyerAUnit(t *testing.T) {
	t.Parallel()
	s := newQuotaShop(t, flatOrders)
	s.register(t, 1, 10)

	exec(t, s.consumer, orderBatch, 4)
	refused(t, s.consumer, "SK004", orderBatch, 7)
	s.wantOrdersOf(t, 2, 1, 2)
	exec(t, s.consumer, orderBatch, 4)
	s.wantOrdersOf(t, 1, 1, 0)
}

func TestBatchesNeitherDeadlockNorExceedTheQuota(t *testing.T) {
	t.Parallel()
	s := newQuotaShop(t, flatOrders)
	s.register(t, 1, 1000)

	sizes := make([]string, 240)
	for i := range sizes {
		sizes[i] = "5"
	}
	results := race(t, s.consumerURL, "read committed", []string{`WITH batch AS (` + orderBatch + `) SELECT 'ordered'`}, sizes)

	if results["ordered"] != 200 || results["SK004"] != 40 {
		t.Errorf("results %v, want 200 batches ordered and 40 refused", results)
	}
}

// openOrder is an order that has passed the check, and is about to commit.
func (s *quotaShop) openOrder(t *testing.T, conn *pgx.Conn) {
	t.Helper()
	exec(t, conn, `BEGIN`)

	if result := consume(t, conn, placeOrder, s.newMessage(1)); result != "ordered" {
		t.Fatalf("the open order: %s", result)
	}
}

func TestOrdersCommitSideBySideUntilTheLastUnitsDependOnIt(t *testing.T) {
	t.Parallel()

	for ending, last := range map[string]string{"COMMIT": "SK004", "ROLLBACK": "ordered"} {
		t.Run(ending, func(t *testing.T) {
			t.Parallel()
			s := newQuotaShop(t, flatOrders)
			s.register(t, 1, 1000)

			slow := connect(t, s.consumerURL)
			consume(t, slow, placeOrder, s.newMessage(1))
			exec(t, s.super, `UPDATE seckill.quota_share SET valid_until = 'infinity'`) // however slow this host is
			s.openOrder(t, slow)

			exec(t, s.consumer, `SET lock_timeout = '1ms'`)
			s.wantOrdersOf(t, 100, 1, 100)
			exec(t, s.consumer, `RESET lock_timeout`)

			exec(t, s.super, `SET LOCAL session_replication_role = replica;
				INSERT INTO adopter.orders (rid, activity, sku, version) SELECT 'x' || n, 'a', 's', 1 FROM generate_series(1, 898) AS n`)
			s.letASecondPass(t)

			result := make(chan string)
			go func() { result <- consume(t, s.consumer, ownConsumer, saleMessage("last", 1)) }()
			waitFor(t, s.super, `SELECT cardinality(pg_blocking_pids($1)) > 0`, s.consumer.PgConn().PID())
			exec(t, slow, ending)

			if got := <-result; got != last {
				t.Errorf("the last buyer: %s, want %s", got, last)
			}
		})
	}
}

func TestAnOldSnapshotRefusesNobody(t *testing.T) {
	t.Parallel()
	s := newQuotaShop(t, flatOrders)
	s.register(t, 1, 1)
	s.wantOrdersOf(t, 1, 1, 1)

	exec(t, s.consumer, `BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM adopter.orders`)
	exec(t, s.owner, `UPDATE adopter.orders SET active = false`)
	s.letASecondPass(t)
	refused(t, s.consumer, "40001", placeOrder, s.newMessage(1))
	exec(t, s.consumer, `ROLLBACK`)

	s.wantOrdersOf(t, 2, 1, 1)
}

func TestAnOldSnapshotAdmitsNobodyElse(t *testing.T) {
	t.Parallel()
	s := newQuotaShop(t, flatOrders)
	s.register(t, 1, 50)
	exec(t, s.super, `SET LOCAL session_replication_role = replica;
		INSERT INTO adopter.orders (rid, activity, sku, version, active) SELECT 'x' || n, 'a', 's', 1, false FROM generate_series(1, 50) AS n`)

	exec(t, s.consumer, `BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM adopter.orders`)
	exec(t, s.owner, `UPDATE adopter.orders SET active = true`)
	s.letASecondPass(t)
	exec(t, s.consumer, orderBatch, 1)
	exec(t, s.consumer, `COMMIT`)

	s.wantOrdersOf(t, 3, 1, 0)
}

func TestAnOrderYieldsToASchemaChange(t *testing.T) {
	t.Parallel()
	s := newQuotaShop(t, flatOrders)
	s.register(t, 1, 1)

	exec(t, s.super, `BEGIN; SELECT seckill.suspend_evidence()`)
	refused(t, s.consumer, "55P03", placeOrder, s.newMessage(1))
	exec(t, s.super, `ALTER TABLE adopter.orders ALTER sku TYPE text; SELECT seckill.resume_evidence(); COMMIT`)

	s.wantOrdersOf(t, 2, 1, 1)
}

func TestAPurgeDeletesOnlyTheCountsOfIdleSKUs(t *testing.T) {
	t.Parallel()
	const cached = `SELECT (SELECT count(*) FROM seckill.quota_count) + (SELECT count(*) FROM seckill.quota_share)`
	s := newQuotaShop(t, flatOrders)
	s.register(t, 1, 2)
	s.wantOrdersOf(t, 1, 1, 1)

	exec(t, s.daemon, `SELECT seckill.purge_quota_counts()`)
	selling := get[int](t, s.super, cached)
	exec(t, s.super, `UPDATE seckill.quota_count SET valid_until = now() - interval '1 day'; UPDATE seckill.quota_share SET valid_until = now() - interval '1 day'`)
	exec(t, s.daemon, `SELECT seckill.purge_quota_counts()`)

	if idle := get[int](t, s.super, cached); selling != 2 || idle != 0 {
		t.Errorf("%d rows are left while the SKU sells, and %d after a day; want 2 and 0", selling, idle)
	}
	s.wantOrdersOf(t, 2, 1, 1)
}
