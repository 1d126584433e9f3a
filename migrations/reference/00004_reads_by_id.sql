-- A plan that is made while shop.orders is nearly empty may read all of orders_of_sku to find one reservation id, and a
-- session keeps that plan during the first sale. The predicate excludes no row, but only a query that names an activity implies it.
-- A larger table does not get such a plan. It keeps its index, because orders would wait for the build.

-- +goose Up
-- +goose StatementBegin
DO $$
BEGIN
    IF (SELECT relkind = 'r' AND pg_relation_size(oid) < 1024 * 1024 AND pg_has_role(relowner, 'USAGE')
        FROM pg_class JOIN pg_index ON indrelid = oid WHERE indexrelid = to_regclass('shop.orders_of_sku') AND oid = to_regclass('shop.orders')) THEN
        DROP INDEX shop.orders_of_sku;
        CREATE INDEX orders_of_sku ON shop.orders (activity_id, sku_id, reservation_id) WHERE activity_id IS NOT NULL;
    END IF;
END $$;
-- +goose StatementEnd

-- +goose Down
-- +goose StatementBegin
DO $$
BEGIN
    IF (SELECT relkind = 'r' AND pg_relation_size(oid) < 1024 * 1024 AND pg_has_role(relowner, 'USAGE')
        FROM pg_class JOIN pg_index ON indrelid = oid WHERE indexrelid = to_regclass('shop.orders_of_sku') AND oid = to_regclass('shop.orders')) THEN
        DROP INDEX shop.orders_of_sku;
        CREATE INDEX orders_of_sku ON shop.orders (activity_id, sku_id, reservation_id);
    END IF;
END $$;
-- +goose StatementEnd
