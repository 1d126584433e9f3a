-- Finds out whether a sale is full without looking up the claim of each order, unless the sale is nearly full.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.13.0';

-- Whether quota_room is 0 or less. A rough count never finds more room than an exact one.
-- +goose StatementBegin
CREATE FUNCTION seckill.quota_is_reached(activity text, sku text, version bigint) RETURNS boolean
LANGUAGE sql STABLE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off AS $$
    SELECT CASE WHEN (seckill.count_quota(activity, sku, ARRAY[version], '', false)).room <= 0 THEN seckill.quota_room(activity, sku, version) <= 0 END IS TRUE
$$;
-- +goose StatementEnd

REVOKE EXECUTE ON FUNCTION seckill.quota_is_reached FROM PUBLIC;
-- +goose StatementBegin
DO $$
DECLARE
    caller text;
BEGIN
    FOR caller IN
        SELECT unnest(ARRAY['seckill_daemon', 'seckill_operator'])
        UNION
        SELECT a.grantee::regrole::text FROM pg_proc AS p CROSS JOIN aclexplode(p.proacl) AS a
        WHERE p.oid = 'seckill.quota_room'::regproc AND a.grantee <> 0
    LOOP
        EXECUTE 'GRANT EXECUTE ON FUNCTION seckill.quota_is_reached TO ' || caller;
    END LOOP;
END $$;
-- +goose StatementEnd

-- +goose Down
DROP FUNCTION seckill.quota_is_reached;
