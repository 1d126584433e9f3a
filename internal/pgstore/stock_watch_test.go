//go:build integration

package pgstore_test

import (
	"fmt"
	"maps"
	"strconv"
	"testing"

	"github.com/seckill/reconciler/internal/dev/devstack/seeded"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/reservation"
)

func TestAWatchReadsTheSameStocksAsALookup(t *testing.T) {
	t.Parallel()

	const skus = 150

	db := newDatabase(t)
	owner := connect(t, db.url)
	exec(t, owner, `
		WITH versions AS (
			INSERT INTO seckill.scope_allocation (activity_id, sku_id, activity_version, total, buckets, created_by)
			SELECT sku % 2, sku, version, 10, 1, 'test' FROM generate_series(0, $1::int - 1) AS sku, generate_series(1, 2) AS version RETURNING *),
		stock AS (INSERT INTO shop.stock SELECT activity_id, sku_id, activity_version, 10, 0 FROM versions)
		INSERT INTO seckill.scope (activity_id, sku_id, activity_version, bucket_id, initial, starts_at, ends_at, retention_until)
		SELECT activity_id, sku_id, activity_version, 0, 10, now(), now() + interval '1 hour', now() + interval '1 day' FROM versions`, skus)
	exec(t, owner, `CREATE TABLE shop.shown AS TABLE shop.stock`) // without the constraints

	view := func(columns string) string {
		return `DROP VIEW IF EXISTS seckill.stock_evidence; CREATE VIEW seckill.stock_evidence AS SELECT activity_id, sku_id, ` + columns + ` FROM shop.shown;
			GRANT SELECT ON seckill.stock_evidence TO seckill_daemon -- %d`
	}
	changes := []string{
		view(`activity_version, total, sold`),
		view(`activity_version, total, sold, total - sold - 1 AS free`),
		view(`total - sold AS free`),
		`UPDATE shop.shown SET sold = sold + 1 WHERE sku_id = '%d'`,
		`UPDATE shop.shown SET sold = total + 2 WHERE sku_id = '%d' AND activity_version = 1`,
		`UPDATE shop.shown SET sold = 0, total = 12 WHERE sku_id = '%d'`,
		`UPDATE shop.shown SET total = NULL WHERE sku_id = '%d' AND activity_version = 2`,
		`DELETE FROM shop.shown WHERE sku_id = '%d' AND activity_version = 2`,
		`INSERT INTO shop.shown SELECT * FROM shop.stock WHERE sku_id = '%d'`,
		`UPDATE seckill.scope_allocation SET withheld_level = withheld_level + 1, bookings = bookings + 1 WHERE sku_id = '%d'`,
		`UPDATE seckill.scope SET added = added + 1 WHERE sku_id = '%d'`,
	}
	exec(t, owner, fmt.Sprintf(changes[0], 0))

	var versions []reservation.VersionID
	for sku := range skus {
		versions = append(versions, reservation.VersionID{ActivityID: strconv.Itoa(sku % 2), SKUID: strconv.Itoa(sku), Version: 2})
	}

	var watch pgstore.StockWatch

	random := seeded.Rand(t)

	for range 150 {
		change := fmt.Sprintf(changes[random.IntN(len(changes))], random.IntN(3))
		exec(t, owner, change)

		asked := versions[random.IntN(2):]
		got, err := watch.Stocks(t.Context(), db.store, asked)

		want, wantErr := db.store.Stocks(t.Context(), asked)
		if err != nil || wantErr != nil || !maps.Equal(got, want) {
			maps.DeleteFunc(want, func(v reservation.VersionID, stock pgstore.VersionStock) bool { return got[v] == stock })
			t.Fatalf("after %s: %v, %v; %d stocks, which should have %+v", change, err, wantErr, len(got), want)
		}
	}
}
