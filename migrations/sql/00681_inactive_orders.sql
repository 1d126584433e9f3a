-- doctor can tell whether a unique index covers inactive orders. The advice on a hidden order no longer calls every
-- soft-deleted order inactive.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

-- Whether a partial index of an order table has a row of one of these reservations. The daemon may not read that table.
-- +goose StatementBegin
CREATE FUNCTION seckill.index_covers_orders(index_id oid, reservation_ids text[]) RETURNS boolean
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = pg_catalog, pg_temp SET row_security = off SET jit = off AS $$
DECLARE
    search  text;
    covered boolean := false;
BEGIN
    -- A partition is read through its root, which has the grant.
    SELECT format('SELECT EXISTS (SELECT FROM %s WHERE %I = ANY ($1) AND (%s) %s)', t.relation, t.reservation_column, pg_get_expr(i.indpred, i.indrelid),
                  CASE WHEN i.indrelid <> t.relation THEN format('AND tableoid IN (SELECT relid FROM pg_partition_tree(%s::oid))', i.indrelid) END)
    INTO search FROM pg_index AS i JOIN seckill.order_table AS t ON t.relation IN (i.indrelid, pg_partition_root(i.indrelid))
    WHERE i.indexrelid = index_id AND i.indpred IS NOT NULL;

    IF search IS NOT NULL AND cardinality(reservation_ids) > 0 THEN
        EXECUTE search INTO covered USING reservation_ids;
    END IF;
    RETURN covered;
END $$;
-- +goose StatementEnd
REVOKE EXECUTE ON FUNCTION seckill.index_covers_orders FROM PUBLIC;
GRANT EXECUTE ON FUNCTION seckill.index_covers_orders TO seckill_daemon, seckill_operator;

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.fence_missing_orders(reservation_ids text[], reason text, scope text) RETURNS SETOF text
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off AS $$
DECLARE
    locked  text[];
    missing text[];
    stored  record;
BEGIN
    PERFORM FROM fence_reservations('{}', reason, NULL); -- for its checks of the server and the order trigger
    locked := ARRAY(SELECT c.reservation_id FROM reservation_claim AS c
                    WHERE c.reservation_id = ANY (reservation_ids) AND c.outcome = 'ORDER' FOR UPDATE SKIP LOCKED);
    missing := ARRAY(SELECT unnest(locked) COLLATE "C"
                     EXCEPT SELECT e.reservation_id COLLATE "C" FROM order_evidence AS e WHERE e.reservation_id = ANY (locked));
    SELECT * INTO stored FROM stored_orders(missing) LIMIT 1;
    IF FOUND THEN
        RAISE EXCEPTION 'the unit of reservation % stays reserved: %', stored.reservation_id, CASE stored.finding
            WHEN 'row' THEN format('%s still has its order, which seckill.order_evidence hides. Make the view show that row, with '
                                   'active = false only if its unit was restocked, and run "reconciler migrate evidence FILE"', stored.relation)
            WHEN 'unreadable' THEN format('%s cannot be searched for its order. As %s, run: %s', stored.relation, stored.grantor, stored.statements)
            ELSE format('its order predates "reconciler adopt", so %s cannot be searched for it. Restore the order, or accept its loss', stored.relation)
        END USING ERRCODE = 'SK014';
    END IF;
    -- Not as a SET clause of the function, which takes a superuser to write.
    PERFORM set_config('seckill.fencing_missing_orders', 'on', true);
    UPDATE reservation_claim AS c
    SET outcome = 'FENCED', order_id = NULL, reason = fence_missing_orders.reason, claimed_by = DEFAULT, claimed_at = DEFAULT,
        activity_id = coalesce(c.activity_id, s.activity_id), sku_id = coalesce(c.sku_id, s.sku_id),
        activity_version = coalesce(c.activity_version, s.activity_version), bucket_id = coalesce(c.bucket_id, s.bucket_id)
    FROM parse_scope(fence_missing_orders.scope) AS s
    WHERE c.reservation_id = ANY (missing);
    PERFORM set_config('seckill.fencing_missing_orders', 'off', true);
    RETURN QUERY SELECT unnest(missing);
END $$;
-- +goose StatementEnd

-- +goose Down
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.fence_missing_orders(reservation_ids text[], reason text, scope text) RETURNS SETOF text
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off AS $$
DECLARE
    locked  text[];
    missing text[];
    stored  record;
BEGIN
    PERFORM FROM fence_reservations('{}', reason, NULL); -- for its checks of the server and the order trigger
    locked := ARRAY(SELECT c.reservation_id FROM reservation_claim AS c
                    WHERE c.reservation_id = ANY (reservation_ids) AND c.outcome = 'ORDER' FOR UPDATE SKIP LOCKED);
    missing := ARRAY(SELECT unnest(locked) COLLATE "C"
                     EXCEPT SELECT e.reservation_id COLLATE "C" FROM order_evidence AS e WHERE e.reservation_id = ANY (locked));
    SELECT * INTO stored FROM stored_orders(missing) LIMIT 1;
    IF FOUND THEN
        RAISE EXCEPTION 'the unit of reservation % stays reserved: %', stored.reservation_id, CASE stored.finding
            WHEN 'row' THEN format('%s still has its order, which seckill.order_evidence hides. Make the view show that row, with '
                                   'active = false if it is deleted, and run "reconciler migrate evidence FILE"', stored.relation)
            WHEN 'unreadable' THEN format('%s cannot be searched for its order. As %s, run: %s', stored.relation, stored.grantor, stored.statements)
            ELSE format('its order predates "reconciler adopt", so %s cannot be searched for it. Restore the order, or accept its loss', stored.relation)
        END USING ERRCODE = 'SK014';
    END IF;
    -- Not as a SET clause of the function, which takes a superuser to write.
    PERFORM set_config('seckill.fencing_missing_orders', 'on', true);
    UPDATE reservation_claim AS c
    SET outcome = 'FENCED', order_id = NULL, reason = fence_missing_orders.reason, claimed_by = DEFAULT, claimed_at = DEFAULT,
        activity_id = coalesce(c.activity_id, s.activity_id), sku_id = coalesce(c.sku_id, s.sku_id),
        activity_version = coalesce(c.activity_version, s.activity_version), bucket_id = coalesce(c.bucket_id, s.bucket_id)
    FROM parse_scope(fence_missing_orders.scope) AS s
    WHERE c.reservation_id = ANY (missing);
    PERFORM set_config('seckill.fencing_missing_orders', 'off', true);
    RETURN QUERY SELECT unnest(missing);
END $$;
-- +goose StatementEnd
DROP FUNCTION seckill.index_covers_orders;
