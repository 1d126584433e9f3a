package histories

import (
	"fmt"
	"slices"

	"github.com/jackc/pgx/v5"
)

// column reads the only column of a query.
func column[T any](w *world, sql string, args ...any) []T {
	rows, _ := w.db.Query(w.ctx, sql, args...) // the rows have the error
	values, err := pgx.CollectRows(rows, pgx.RowTo[T])
	w.must(err)
	return values
}

func (w *world) exec(sql string, args ...any) (rows int64) {
	tag, err := w.db.Exec(w.ctx, sql, args...)
	w.must(err)
	return tag.RowsAffected()
}

// A backup has every row of the daemon and of the shop at one moment.
type backup struct {
	rows     map[string][]string // by table
	registry []string
}

// registrySQL lists what a restore must not lose. An operator would have to put it back by hand.
const registrySQL = `
	SELECT transfer_id FROM seckill.bucket_transfer UNION SELECT supply_id FROM seckill.stock_supply
	UNION SELECT concat_ws(' ', activity_version, bucket_id, state = 'CLOSED', state = 'PREPARED') FROM seckill.scope
	UNION SELECT 'a roll to ' || successor FROM seckill.scope_allocation WHERE successor IS NOT NULL
	ORDER BY 1`

func (w *world) dump() *backup {
	b := &backup{rows: map[string][]string{}, registry: column[string](w, registrySQL)}
	for _, table := range column[string](w, `SELECT format('%I.%I', schemaname, tablename) FROM pg_tables WHERE schemaname IN ('seckill', 'shop')`) {
		b.rows[table] = column[string](w, `SELECT t::text FROM `+table+` AS t`)
	}
	return b
}

func (w *world) backUp(step) string {
	w.backup = w.dump()
	return "done"
}

// restore takes PostgreSQL back to the last backup. The server keeps its timeline and its
// WAL position, so this is harder to notice than the promotion of a standby.
func (w *world) restore(step) string {
	now := w.dump()
	if w.backup == nil || !slices.Equal(now.registry, w.backup.registry) {
		return skipped("no backup has all versions and transfers")
	}
	before, withdrawals := w.verdicts(), w.bookedWithdrawals()
	w.exec(`SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE datname = current_database() AND state = 'idle in transaction'`)
	for table, rows := range w.backup.rows {
		if !slices.Equal(rows, now.rows[table]) {
			w.replaceRows(table, rows)
		}
	}
	w.noteUnbooked(withdrawals)
	after := w.verdicts()
	var lost []string
	for _, r := range w.purchases {
		was, is := before[r.id], after[r.id]
		if was.excluded() && !is.excluded() {
			r.fenceLostAt = len(w.played)
			lost = append(lost, "the fence of "+r.name)
		}
		if was.cancelled() && !is.cancelled() {
			w.uncancel(r)
		}
		if was.ordered() && !is.ordered() {
			r.orderLost = true
			lost = append(lost, "the order of "+r.name)
		}
	}
	w.restored = true
	w.switchMode(step{"mode", w.mode})
	return fmt.Sprintf("lost %q", lost)
}

// replaceRows works behind the back of all triggers, as a restore of the files would.
func (w *world) replaceRows(table string, rows []string) {
	always := column[string](w, `SELECT quote_ident(tgname) FROM pg_trigger WHERE tgrelid = $1::text::regclass AND tgenabled = 'A'`, table)
	var batch pgx.Batch // one transaction
	batch.Queue(`SELECT set_config('session_replication_role', 'replica', true)`)
	for _, trigger := range always {
		batch.Queue(`ALTER TABLE ` + table + ` DISABLE TRIGGER ` + trigger)
	}
	batch.Queue(`DELETE FROM ` + table)
	batch.Queue(`INSERT INTO `+table+` OVERRIDING SYSTEM VALUE SELECT (r::`+table+`).* FROM unnest($1::text[]) AS r`, rows)
	for _, trigger := range always {
		batch.Queue(`ALTER TABLE ` + table + ` ENABLE ALWAYS TRIGGER ` + trigger)
	}
	w.must(w.db.SendBatch(w.ctx, &batch).Close())
}

// A verdict is what PostgreSQL has about a reservation. Both fields may be empty.
type verdict struct{ claim, order string }

func (v verdict) excluded() bool  { return v.claim == "FENCED" || v.claim == "REJECTED" }
func (v verdict) ordered() bool   { return v.order != "" }
func (v verdict) cancelled() bool { return v.order == "CANCELLED" }
func (v verdict) active() bool    { return v.ordered() && !v.cancelled() }

// verdicts reads the tables themselves, not the view that the daemon trusts.
func (w *world) verdicts() map[string]verdict {
	byID := map[string]verdict{}
	for _, row := range column[[]string](w, `
		SELECT ARRAY[reservation_id, coalesce(outcome, ''), coalesce(status, '')]
		FROM seckill.reservation_claim FULL JOIN shop.orders USING (reservation_id) WHERE reservation_id IS NOT NULL`) {
		byID[row[0]] = verdict{row[1], row[2]}
	}
	return byID
}

// adoptOrders makes the shop an adopter: its orders name neither version nor bucket, and the
// daemon leaves its stock table alone.
func (w *world) adoptOrders() {
	w.exec(`
		DELETE FROM seckill.reference_version;
		SELECT seckill.install_order_fence('shop.orders', 'reservation_id', 'order_id',
			'{"activity_id": "activity_id", "sku_id": "sku_id", "user_id": "user_id"}');
		DROP VIEW seckill.order_evidence;
		CREATE VIEW seckill.order_evidence AS
			SELECT reservation_id, order_id, request_id, activity_id, sku_id, NULL::bigint AS activity_version, NULL::bigint AS bucket_id,
			       user_id, status <> 'CANCELLED' AS active, created_at
			FROM shop.orders WHERE reservation_id IS NOT NULL;
		GRANT SELECT ON seckill.order_evidence TO seckill_daemon, seckill_operator`)
}

// moveOwnStock does an adopter's part of a roll (docs/reference/rounds.md). A repetition moves what was cancelled since.
func (w *world) moveOwnStock(from, to int64) {
	w.exec(`
		WITH old AS (SELECT activity_id, sku_id, total, sold FROM shop.stock WHERE activity_version = $1),
		     capped AS (UPDATE shop.stock SET total = sold WHERE activity_version = $1)
		INSERT INTO shop.stock SELECT activity_id, sku_id, $2, total - sold FROM old
		ON CONFLICT (activity_id, sku_id, activity_version) DO UPDATE SET total = shop.stock.total + excluded.total`, from, to)
}
