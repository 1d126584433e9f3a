package bench

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// The proportions of the real shop, for each scope that Redis still holds.
const (
	pastForEachLive     = 10
	ordersOfALiveScope  = 30 // of which a tenth was cancelled and is on sale again
	ordersOfAPastScope  = 15
	ordinaryForEachLive = 120 // orders that have nothing to do with a flash sale
)

// withoutTrigger runs statements that write the claims themselves. The trigger would take minutes.
func (s *shop) withoutTrigger(statements func()) {
	must(s.db.Exec(s.ctx, `ALTER TABLE shop.orders DISABLE TRIGGER USER`))
	statements()
	triggers := must(s.db.Query(s.ctx, `SELECT tgname FROM pg_trigger WHERE tgrelid = 'shop.orders'::regclass AND NOT tgisinternal`))
	for _, name := range must(pgx.CollectRows(triggers, pgx.RowTo[string])) {
		must(s.db.Exec(s.ctx, `ALTER TABLE shop.orders ENABLE ALWAYS TRIGGER `+name))
	}
}

// seed writes the history of a shop with a sale every 18 hours, each an activity with an eighth of live as SKUs. The newest
// is running. For those within their retention Redis gets only the numbers.
func (s *shop) seed(live int) {
	must(s.db.Exec(s.ctx, `
		WITH skus AS MATERIALIZED (
			SELECT 'day' || 1000 - age AS activity_id, 'sku' || sku AS sku_id, starts_at, CASE WHEN age < 8 THEN $3::int * 9 / 10 ELSE $4::int END AS sold
			FROM generate_series(8 * (1 + $2::int) - 1, 0, -1) AS age, generate_series(1, $1::int / 8) AS sku, LATERAL (
				SELECT date_trunc('second', now()) - interval '10 minutes' - age * interval '18 hours' - CASE WHEN age < 8 THEN '0' ELSE interval '5 days' END
			) AS t (starts_at)
		), versions AS (
			INSERT INTO seckill.scope_allocation (activity_id, sku_id, activity_version, total, buckets, created_by, current_since)
			SELECT activity_id, sku_id, 1, 1000, 1, 'bench', starts_at FROM skus
		), stock AS (
			INSERT INTO shop.stock SELECT activity_id, sku_id, 1, 1000, sold FROM skus
		)
		INSERT INTO seckill.scope (activity_id, sku_id, activity_version, bucket_id, initial, confirmed_at, state, starts_at, ends_at, retention_until)
		SELECT activity_id, sku_id, 1, 0, 1000, starts_at, 'ACTIVE', starts_at, starts_at + interval '2 hours', starts_at + interval '170 hours' FROM skus`,
		live, pastForEachLive, ordersOfALiveScope, ordersOfAPastScope))
	s.withoutTrigger(func() { s.seedOrders(live) })
	s.seedRedis()
	s.storeSaleReports(live - live/8)
	s.dropWhatADaemonPurges()
	must(s.db.Exec(s.ctx, `VACUUM ANALYZE`))
	must(s.db.Exec(s.ctx, `CHECKPOINT`))
}

// dropWhatADaemonPurges removes the traces of registering two months of sales at once. A daemon deletes them within an hour.
func (s *shop) dropWhatADaemonPurges() {
	must(s.db.Exec(s.ctx, `TRUNCATE seckill.registry_change, seckill.quota_share`))
}

// storeSaleReports does what a daemon would have done as each sale ended. With that work pending, the shop would not be idle.
func (s *shop) storeSaleReports(ended int) {
	must(s.db.Exec(s.ctx, `ANALYZE`))
	seeding := *s
	seeding.config.Reconcile.Settle = time.Millisecond // nothing is in flight
	d := seeding.daemon()
	defer d.Close(s.ctx)
	if stored := must(d.SaleReports().StoreDue(s.ctx, time.Hour)); stored != ended {
		s.t.Fatalf("stored the reports of %d ended sales, want %d", stored, ended)
	}
	// The same job then rewrites each report's row once, to schedule the cleanup of its samples.
	s.await("the first cleanup of samples", func() (done bool) {
		must(d.Postgres.Samples.DeleteAccounted(s.ctx, s.config.Purge.SamplesAfter))
		check(s.db.QueryRow(s.ctx, `SELECT NOT EXISTS (SELECT FROM seckill.version_account WHERE samples_from = '-infinity')`).Scan(&done))
		return done
	})
}

func (s *shop) seedOrders(live int) {
	const insert = `INSERT INTO shop.orders (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id, status, created_at)`
	must(s.db.Exec(s.ctx, insert+`
		SELECT 'z' || id, NULL, '', 'none', 'plain', 0, 0, id, 'PAID', now() - interval '30 days' FROM generate_series(1, $1::int) AS i, lpad(i::text, 9, '0') AS id`,
		live*ordinaryForEachLive))
	must(s.db.Exec(s.ctx, `WITH orders AS (`+insert+`
			SELECT id, id, id, activity_id, sku_id, 1, 0, id, CASE WHEN i > sold THEN 'CANCELLED' ELSE 'PAID' END, starts_at
			FROM (SELECT activity_id, sku_id, sold, starts_at, retention_until FROM seckill.scope JOIN shop.stock USING (activity_id, sku_id) ORDER BY 1, 2) AS s,
			     generate_series(1, CASE WHEN retention_until > now() THEN $1 ELSE sold END) AS i, concat(activity_id, sku_id, '-', i) AS id RETURNING *)
		INSERT INTO seckill.reservation_claim (reservation_id, outcome, activity_id, sku_id, activity_version, bucket_id, user_id, order_id, claimed_at)
		SELECT reservation_id, 'ORDER', activity_id, sku_id, activity_version, bucket_id, user_id, order_id, created_at FROM orders`, ordersOfALiveScope))
}

func (s *shop) seedRedis() {
	batch, pipe := s.scripts.Batch(), s.redis.Pipeline()
	scope := reservation.Scope{Version: 1}
	var starts, ends, retention time.Time
	var sold int64
	rows := must(s.db.Query(s.ctx, `SELECT activity_id, sku_id, starts_at, ends_at, retention_until, sold
		FROM seckill.scope JOIN shop.stock USING (activity_id, sku_id) WHERE retention_until > now()`))
	must(pgx.ForEachRow(rows, []any{&scope.ActivityID, &scope.SKUID, &starts, &ends, &retention, &sold}, func() error {
		batch.Provision(scope, lua.ProvisionArgs{
			State: lua.StateActive, StartsAtMS: starts.UnixMilli(), EndsAtMS: ends.UnixMilli(), RetentionUntilMS: retention.UnixMilli(), SchemaVersion: 1, Initial: 1000,
		})
		pipe.HSet(s.ctx, reservation.DefaultKeyspace.Stock(scope), "available", 1000-sold, "reserved", sold, "returned_total", ordersOfALiveScope-sold)
		return pipe.Set(s.ctx, reservation.DefaultKeyspace.CurrentVersion(scope.ActivityID), 1, time.Until(retention)).Err()
	}))
	check(batch.Run(s.ctx))
	must(pipe.Exec(s.ctx))
}

// saleFile writes a file for `sale create --file`, and returns the scopes that it describes.
func (s *shop) saleFile(activity string, skus int) (path string, scopes []reservation.Scope) {
	text := []byte("versions:\n")
	for i := range skus {
		scopes = append(scopes, reservation.Scope{ActivityID: activity, SKUID: fmt.Sprint("sku", i), Version: 1})
		text = fmt.Appendf(text, "  - {activity: %s, sku: sku%d, version: 1, total: 1000, starts: now, ends: +2h}\n", activity, i)
	}
	path = filepath.Join(s.t.TempDir(), "sale.yaml")
	check(os.WriteFile(path, text, 0o600))
	return path, scopes
}
