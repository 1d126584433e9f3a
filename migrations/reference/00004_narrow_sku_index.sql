-- A plan that is made while shop.orders is nearly empty may read all of orders_of_sku to find one reservation id. The
-- predicate excludes no row, but only a query that names an activity implies it. A larger table gets no such plan, and
-- orders would wait for its build.

-- +goose Up
-- +goose StatementBegin
DO $$
BEGIN
    IF (SELECT relkind = 'r' AND pg_relation_size(oid) < 1024 * 1024 AND pg_has_role(relowner, 'USAGE')
        FROM pg_class JOIN pg_index ON indrelid = oid
        WHERE indexrelid = to_regclass('shop.orders_of_sku') AND oid = to_regclass('shop.orders') AND indpred IS NULL) THEN
        DROP INDEX shop.orders_of_sku;
        CREATE INDEX orders_of_sku ON shop.orders (activity_id, sku_id, reservation_id) WHERE activity_id IS NOT NULL;
    END IF;
END $$;
-- +goose StatementEnd

-- +goose Down
-- The index stays: it serves every release, and orders would wait for another build.
