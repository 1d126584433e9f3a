//go:build integration

package migrations_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/seckill/reconciler/migrations"
)

const stepBeforeDrainedSales = 820

func TestAnUpgradeDrainsTheSalesWhoseStoredReportsProveIt(t *testing.T) {
	t.Parallel()

	s := shopAt(t, stepBeforeDrainedSales)
	exec(t, s.super, `
		CREATE TEMPORARY TABLE sales (sku, ends, imported, decided, seen_stock) AS VALUES
			('over', interval '-1 hour', false, true, '5 5 0 0 0 5 0 10'),
			('extended', '1 hour', false, true, '5 5 0 0 0 5 0 10'),
			('imported', '-1 hour', true, true, '5 5 0 0 0 5 0 10'),
			('waiting', '-1 hour', false, false, '5 5 0 0 1 4 0 10'),
			('unmarked', '-1 hour', false, true, '5 5 0 0 1 5 0 10'),
			('partly-lost', '-1 hour', false, true, '');
		INSERT INTO seckill.scope_allocation (activity_id, sku_id, activity_version, total, buckets, created_by) SELECT 'a', sku, 1, 10, 1, 'test' FROM sales;
		INSERT INTO seckill.scope (activity_id, sku_id, activity_version, bucket_id, initial, state, confirmed_at, imported, starts_at, ends_at, retention_until)
		SELECT 'a', sku, 1, 0, 10, 'ACTIVE', now(), imported, now() - interval '2 hours', now() + ends, now() + interval '7 days' FROM sales;
		INSERT INTO seckill.version_account (activity_id, sku_id, activity_version, decided, account)
		SELECT 'a', sku, 1, decided, jsonb_build_object('seen_stock', seen_stock) FROM sales;
		DROP TABLE sales`)

	if _, err := migrations.Up(t.Context(), s.migrateURL, migrations.Options{}); err != nil {
		t.Fatal(err)
	}

	const drained = `SELECT sku_id FROM seckill.scope WHERE drained_at IS NOT NULL`
	if diff := cmp.Diff([]string{"over"}, all(t, s.super, drained)); diff != "" {
		t.Error(diff)
	}

	downTo(t, s.migrateURL, stepBeforeDrainedSales)
	if left := all(t, s.super, drained); len(left) > 0 {
		t.Errorf("an earlier release would take %v for closed", left)
	}
}
