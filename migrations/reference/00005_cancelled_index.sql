-- Reselling looks for cancelled orders every few seconds. Without this index it reads all orders of the running sales.
-- The predicate is the column active of seckill.order_evidence. Without reservation_id, the planner would prefer orders_of_sku.
-- A larger table is left alone, because orders would wait for the build.

-- +goose Up
-- +goose StatementBegin
DO $$
BEGIN
    IF (SELECT relkind = 'r' AND pg_relation_size(oid) < 1024 * 1024 AND pg_has_role(relowner, 'USAGE')
        FROM pg_class JOIN pg_index ON indrelid = oid
        WHERE indexrelid = to_regclass('shop.orders_one_active') AND oid = to_regclass('shop.orders')) THEN
        CREATE INDEX IF NOT EXISTS orders_cancelled ON shop.orders (activity_id, sku_id, reservation_id)
        WHERE (CASE WHEN status IN ('CREATED', 'PAID') THEN true WHEN status = 'CANCELLED' THEN false END) IS FALSE;
    END IF;
END $$;
-- +goose StatementEnd

-- +goose Down
DROP INDEX IF EXISTS shop.orders_cancelled;
