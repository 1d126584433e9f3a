-- Where orders name no version, only Redis knows which version one is of, and a
-- failover may take that away. The order's claim can keep it.

-- +goose Up

-- A claim that a consumer has locked is skipped, so that no order is ever the
-- victim of a deadlock with this. The next call finds it.
-- +goose StatementBegin
CREATE FUNCTION seckill.place_claims(reservation_ids text[], activity_id text, sku_id text, activity_version bigint)
RETURNS bigint
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off AS $$
#variable_conflict use_column
DECLARE
    ordered text[];
    placed  bigint;
BEGIN
    IF NOT EXISTS (SELECT FROM scope_allocation AS a WHERE (a.activity_id, a.sku_id, a.activity_version) = ($2, $3, $4)) THEN
        RAISE EXCEPTION 'version % of SKU % in activity % is not registered', $4, $3, $2
            USING ERRCODE = 'invalid_parameter_value', HINT = 'See `reconciler scope list`.';
    END IF;
    PERFORM commit_durably();
    ordered := ARRAY(
        SELECT o.reservation_id FROM order_evidence AS o WHERE o.reservation_id = ANY ($1) GROUP BY o.reservation_id
        HAVING bool_and(o.activity_id = $2 AND o.sku_id = $3 AND coalesce(o.activity_version, $4) = $4));
    UPDATE reservation_claim SET activity_id = $2, sku_id = $3, activity_version = $4
    WHERE reservation_id = ANY (ARRAY(
        SELECT c.reservation_id FROM reservation_claim AS c
        WHERE c.reservation_id = ANY (ordered) AND c.outcome = 'ORDER' AND c.activity_version IS NULL
          AND coalesce(c.activity_id, $2) = $2 AND coalesce(c.sku_id, $3) = $3
        FOR NO KEY UPDATE SKIP LOCKED));
    GET DIAGNOSTICS placed = ROW_COUNT;
    RETURN placed;
END $$;
-- +goose StatementEnd
COMMENT ON FUNCTION seckill.place_claims(text[], text, text, bigint) IS
    'Writes a version, for good, into those claims of the SKU''s orders that have none. Replies how many it changed.';
REVOKE EXECUTE ON FUNCTION seckill.place_claims(text[], text, text, bigint) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION seckill.place_claims(text[], text, text, bigint) TO seckill_daemon, seckill_operator;

-- +goose Down
DROP FUNCTION seckill.place_claims(text[], text, text, bigint);
