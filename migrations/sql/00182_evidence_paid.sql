-- The view order_evidence may have the column paid, by which an account splits what was sold.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

-- evidence_over() for a SELECT that has the column paid.
-- +goose StatementBegin
CREATE FUNCTION seckill.paid_evidence_over(query text) RETURNS text
LANGUAGE sql IMMUTABLE RETURN
    'SELECT reservation_id::text, order_id::text, request_id::text, activity_id::text, sku_id::text, '
    'activity_version::bigint, bucket_id::bigint, user_id::text, active::boolean, created_at::timestamptz, paid::boolean '
    'FROM (' || query || ') AS orders '
    'WHERE coalesce(reservation_id::text <> ALL ((SELECT seckill.placeholders())::text[]), false)';
-- +goose StatementEnd
REVOKE EXECUTE ON FUNCTION seckill.paid_evidence_over FROM PUBLIC;

-- As in step 18, but the column paid stays.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.resume_evidence() RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET standard_conforming_strings = on SET DateStyle = ISO SET IntervalStyle = postgres AS $$
DECLARE
    kept  seckill.suspended_evidence;
    types oid[];
    paid  boolean;
BEGIN
    LOCK TABLE seckill.suspended_evidence IN EXCLUSIVE MODE;
    IF NOT seckill.evidence_is_suspended() THEN
        RETURN;
    END IF;
    SELECT * INTO kept FROM seckill.suspended_evidence;
    PERFORM seckill.replace_evidence(kept.definition, kept.mark);
    -- PostgreSQL forgets a cast that changes nothing, and now it may be needed.
    SELECT array_agg(atttypid ORDER BY attnum), bool_or(attname = 'paid') INTO types, paid
    FROM pg_attribute WHERE attrelid = to_regclass('seckill.order_evidence');
    IF types <> (SELECT proallargtypes FROM pg_proc WHERE oid = 'seckill.no_evidence()'::regprocedure)
                || (CASE WHEN paid THEN ARRAY['boolean'::regtype::oid] END) THEN
        PERFORM seckill.replace_evidence(
            CASE WHEN paid THEN seckill.paid_evidence_over(kept.definition) ELSE seckill.evidence_over(kept.definition) END, kept.mark);
    END IF;
    INSERT INTO seckill.audit_log (actor, action, detail)
    VALUES (session_user, 'evidence_resumed', jsonb_build_object('hash', seckill.evidence_hash()));
EXCEPTION WHEN syntax_error_or_access_rule_violation OR data_exception THEN
    RAISE EXCEPTION 'the view seckill.order_evidence no longer fits the tables: %', SQLERRM
        USING ERRCODE = SQLSTATE, HINT = 'Run "reconciler migrate evidence FILE" with a SELECT that does.';
END $$;
-- +goose StatementEnd

-- +goose Down
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.resume_evidence() RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET standard_conforming_strings = on SET DateStyle = ISO SET IntervalStyle = postgres AS $$
DECLARE
    kept seckill.suspended_evidence;
BEGIN
    LOCK TABLE seckill.suspended_evidence IN EXCLUSIVE MODE;
    IF NOT seckill.evidence_is_suspended() THEN
        RETURN;
    END IF;
    SELECT * INTO kept FROM seckill.suspended_evidence;
    PERFORM seckill.replace_evidence(kept.definition, kept.mark);
    -- PostgreSQL forgets a cast that changes nothing, and now it may be needed.
    IF ARRAY(SELECT atttypid FROM pg_attribute WHERE attrelid = to_regclass('seckill.order_evidence') ORDER BY attnum)
       <> (SELECT proallargtypes FROM pg_proc WHERE oid = 'seckill.no_evidence()'::regprocedure) THEN
        PERFORM seckill.replace_evidence(seckill.evidence_over(kept.definition), kept.mark);
    END IF;
    INSERT INTO seckill.audit_log (actor, action, detail)
    VALUES (session_user, 'evidence_resumed', jsonb_build_object('hash', seckill.evidence_hash()));
EXCEPTION WHEN syntax_error_or_access_rule_violation OR data_exception THEN
    RAISE EXCEPTION 'the view seckill.order_evidence no longer fits the tables: %', SQLERRM
        USING ERRCODE = SQLSTATE, HINT = 'Run "reconciler migrate evidence FILE" with a SELECT that does.';
END $$;
-- +goose StatementEnd
DROP FUNCTION seckill.paid_evidence_over;
