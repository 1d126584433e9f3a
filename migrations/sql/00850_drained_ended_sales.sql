-- A sale that has ended can be drained without being closed. It then needs no rebuild if Redis loses it.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.13.0';

SELECT seckill.lock_for_migration('ROW EXCLUSIVE', 'seckill.scope');

-- The newest versions of each pair of activity and SKU. An unregistered pair has one row without a version.
-- A standby returns no rows, because it may lack a new sale or the last orders.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.sale_versions(activities text[], skus text[])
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
                     AND b.drained_at IS NOT NULL ORDER BY b.bucket_id) END AS drained
        FROM scope_allocation AS a CROSS JOIN LATERAL (
            SELECT f.retention_until FROM scope AS f
            WHERE (f.activity_id, f.sku_id, f.activity_version) = (a.activity_id, a.sku_id, a.activity_version)
            ORDER BY f.bucket_id LIMIT 1) AS s
        WHERE a.activity_id = w.activity AND a.sku_id = w.sku
        ORDER BY a.activity_version DESC LIMIT 100) AS v ON true
    ORDER BY w.activity, w.sku, v.activity_version DESC;
END $$;
-- +goose StatementEnd

-- The versions that can get an order now, and since when no other can. An order without a version belongs to one of them.
-- The ten minutes before a start allow for clock skew. A version that is drained but not closed keeps its quota, because an
-- operator can still extend it, or resend its lost orders.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.quota_candidates(activity text, sku text, OUT versions bigint[], OUT since timestamptz)
LANGUAGE plpgsql STABLE AS $$
BEGIN
    SELECT array_agg(v.number ORDER BY v.number) FILTER (WHERE v.over_at > clock_timestamp()),
           greatest(min(v.created_at), max(v.over_at) FILTER (WHERE v.over_at <= clock_timestamp()))
    INTO versions, since
    FROM (SELECT s.activity_version AS number, min(s.created_at) AS created_at,
                 max(least(CASE s.state WHEN 'CLOSED' THEN s.drained_at END, s.retention_until)) AS over_at
          FROM scope AS s WHERE s.activity_id = activity AND s.sku_id = sku
          GROUP BY s.activity_version HAVING min(s.starts_at) < clock_timestamp() + interval '10 min') AS v;
END $$;
-- +goose StatementEnd

-- A stored report has seen_stock only if Redis had every bucket. Its fifth number counts the undecided reservations.
UPDATE seckill.scope AS s SET quiet_since = a.stored_at, drained_at = a.stored_at
FROM seckill.version_account AS a
WHERE (a.activity_id, a.sku_id, a.activity_version) = (s.activity_id, s.sku_id, s.activity_version)
  AND s.retention_until > now() AND s.state <> 'CLOSED' AND NOT s.imported AND s.rebuild_transfers IS NULL AND s.confirmed_at IS NOT NULL
  AND a.decided AND a.stored_at >= s.ends_at AND split_part(a.account ->> 'seen_stock', ' ', 5) = '0';

-- +goose Down
SELECT seckill.lock_for_migration('ROW EXCLUSIVE', 'seckill.scope');

UPDATE seckill.scope SET quiet_since = NULL, drained_at = NULL WHERE state <> 'CLOSED' AND drained_at IS NOT NULL;

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.sale_versions(activities text[], skus text[])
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

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.quota_candidates(activity text, sku text, OUT versions bigint[], OUT since timestamptz)
LANGUAGE plpgsql STABLE AS $$
BEGIN
    SELECT array_agg(v.number ORDER BY v.number) FILTER (WHERE v.over_at > clock_timestamp()),
           greatest(min(v.created_at), max(v.over_at) FILTER (WHERE v.over_at <= clock_timestamp()))
    INTO versions, since
    FROM (SELECT s.activity_version AS number, min(s.created_at) AS created_at, max(least(s.drained_at, s.retention_until)) AS over_at
          FROM scope AS s WHERE s.activity_id = activity AND s.sku_id = sku
          GROUP BY s.activity_version HAVING min(s.starts_at) < clock_timestamp() + interval '10 min') AS v;
END $$;
-- +goose StatementEnd
