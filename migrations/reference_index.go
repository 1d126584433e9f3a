package migrations

import (
	"context"
	"database/sql"
	"fmt"
)

// A plan that is made while shop.orders is nearly empty may read all of orders_of_sku to find one reservation id. The
// predicate excludes no row, but only a query that names an activity implies it. A larger table gets no such plan, and
// orders would wait for its build. If the table is busy, the index stays, and doctor reports a plan that needs the change.
const narrowReferenceIndexSQL = `DO $$
BEGIN
	SET LOCAL lock_timeout = '400ms';

	IF (SELECT relkind = 'r' AND pg_relation_size(oid) < 1024 * 1024
	    FROM pg_class JOIN pg_index ON indrelid = oid
	    WHERE indexrelid = to_regclass('shop.orders_of_sku') AND oid = to_regclass('shop.orders') AND indpred IS NULL) THEN
		DROP INDEX shop.orders_of_sku;
		CREATE INDEX orders_of_sku ON shop.orders (activity_id, sku_id, reservation_id) WHERE activity_id IS NOT NULL;
	END IF;
EXCEPTION WHEN insufficient_privilege OR lock_not_available THEN
	RAISE NOTICE 'shop.orders_of_sku stays as it is: %', SQLERRM;
END $$`

// narrowReferenceIndex keeps reads by reservation id off the reference shop's index by SKU. It is no step of reference/,
// because an older release refuses "migrate up --with-reference" after a step that it does not know.
func (o Options) narrowReferenceIndex(ctx context.Context, db *sql.DB) error {
	if !o.WithReference {
		return nil
	}

	if _, err := db.ExecContext(ctx, narrowReferenceIndexSQL); err != nil {
		return fmt.Errorf("replace the index shop.orders_of_sku: %w", err)
	}

	return nil
}
