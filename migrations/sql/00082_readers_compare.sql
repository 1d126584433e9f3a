-- A login that may only read can compare, by "reconcile --no-store". These functions change
-- nothing, and tell only what the system catalogues show to everyone. Calling them still needs
-- USAGE on the schema.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';
GRANT EXECUTE ON FUNCTION seckill.wal_state, seckill.replaced_order_tables, seckill.reference_stock_counts TO PUBLIC;

-- +goose Down
REVOKE EXECUTE ON FUNCTION seckill.wal_state, seckill.replaced_order_tables, seckill.reference_stock_counts FROM PUBLIC;
