-- Gateways refuse the buyers of a sale that Redis lacks only once none of them can still get an order.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope');
-- quiet_since: when a closed bucket was first seen without a reservation whose message could still be sent.
-- drained_at: when the consumer was seen to have passed all its messages.
ALTER TABLE seckill.scope ADD COLUMN quiet_since timestamptz, ADD COLUMN drained_at timestamptz;

-- The newest versions of each pair of activity and SKU. An unregistered pair has one row without a version.
-- A standby returns no rows, because it may lack a new sale or the last orders.
-- +goose StatementBegin
CREATE FUNCTION seckill.sale_versions(activities text[], skus text[])
RETURNS TABLE (activity_id text, sku_id text, version bigint, buckets bigint, retention_until timestamptz, expired boolean, drained_buckets bigint[])
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = seckill, pg_temp SET jit = off AS $$
BEGIN
    IF pg_is_in_recovery() THEN
        RETURN;
    END IF;
    RETURN QUERY SELECT w.activity, w.sku, v.activity_version, v.buckets, v.retention_until, v.expired, v.drained
    FROM unnest(activities, skus) AS w (activity, sku) LEFT JOIN LATERAL (
        SELECT a.activity_version, a.buckets, s.retention_until, s.retention_until <= statement_timestamp() AS expired,
               CASE WHEN s.retention_until <= statement_timestamp() THEN '{}' ELSE ARRAY(
                   SELECT b.bucket_id FROM scope AS b
                   WHERE (b.activity_id, b.sku_id, b.activity_version) = (a.activity_id, a.sku_id, a.activity_version)
                     AND b.state = 'CLOSED' AND b.drained_at IS NOT NULL ORDER BY b.bucket_id) END AS drained
        FROM scope_allocation AS a CROSS JOIN LATERAL (
            SELECT f.retention_until FROM scope AS f
            WHERE (f.activity_id, f.sku_id, f.activity_version) = (a.activity_id, a.sku_id, a.activity_version)
            ORDER BY f.bucket_id LIMIT 1) AS s
        WHERE a.activity_id = w.activity AND a.sku_id = w.sku
        ORDER BY a.activity_version DESC LIMIT 100) AS v ON true
    ORDER BY w.activity, w.sku, v.activity_version DESC;
END $$;
-- +goose StatementEnd
GRANT EXECUTE ON FUNCTION seckill.sale_versions(text[], text[]) TO PUBLIC;

-- +goose Down
DROP FUNCTION seckill.sale_versions(text[], text[]);
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope');
ALTER TABLE seckill.scope DROP COLUMN quiet_since, DROP COLUMN drained_at;
