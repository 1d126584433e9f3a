-- The view order_evidence: how it is installed, taken off for a change of the
-- shop's tables, and recognised on another major version of PostgreSQL.

-- +goose Up

-- The view as it was before suspend_evidence(). At most one row.
CREATE TABLE seckill.suspended_evidence (
    only_row               boolean PRIMARY KEY DEFAULT true CHECK (only_row),
    definition             text NOT NULL,
    mark                   text, -- the view's comment
    reference_stock_counts boolean NOT NULL
);

-- The values that stand for "no reservation". The view calls it, so whoever may
-- read the view may. OR REPLACE: a rollback leaves it while a view calls it.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.placeholders() RETURNS text[]
LANGUAGE plpgsql STABLE PARALLEL SAFE SECURITY DEFINER SET search_path = seckill, pg_temp SET jit = off AS $$
BEGIN
    RETURN ARRAY(SELECT coalesce(columns ->> 'placeholder', '') FROM order_table UNION SELECT '');
END $$;
-- +goose StatementEnd

-- The mark holds the hash of the view's text, and from PostgreSQL 16 on that text
-- has no table names before its columns. So the two views that were shipped are
-- also known by their words.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.evidence_is_shipped() RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = '' SET quote_all_identifiers = off AS $$
DECLARE
    evidence CONSTANT regclass := to_regclass('seckill.order_evidence');
    mark     CONSTANT text := substring(obj_description(evidence, 'pg_class') FROM '^seckill-reconciler shipped view (.+)$');
    head     CONSTANT text := 'SELECT reservation_id, order_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id, ';
BEGIN
    IF mark IS NULL THEN
        RETURN false;
    END IF;
    RETURN mark = seckill.evidence_hash()
        OR btrim(regexp_replace(regexp_replace(pg_get_viewdef(evidence), '\m(orders|no_evidence)\.', '', 'g'), '\s+', ' ', 'g')) IN (
            head || 'active, created_at FROM seckill.no_evidence() no_evidence(reservation_id, order_id, request_id, '
                    'activity_id, sku_id, activity_version, bucket_id, user_id, active, created_at);',
            head || 'CASE WHEN (status = ANY (ARRAY[''CREATED''::text, ''PAID''::text])) THEN true '
                    'WHEN (status = ''CANCELLED''::text) THEN false ELSE NULL::boolean END AS active, '
                    'created_at FROM shop.orders WHERE (reservation_id IS NOT NULL);');
END $$;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE FUNCTION seckill.evidence_relations() RETURNS oid[]
LANGUAGE plpgsql STABLE SET search_path = seckill, pg_temp AS $$
BEGIN
    RETURN ARRAY(SELECT objid FROM evidence_sources() WHERE classid = 'pg_class'::regclass);
END $$;
-- +goose StatementEnd

-- A view that somebody made by hand meanwhile ends the suspension.
-- +goose StatementBegin
CREATE FUNCTION seckill.evidence_is_suspended() RETURNS boolean
LANGUAGE sql STABLE SET search_path = seckill, pg_temp AS $$
    SELECT EXISTS (SELECT FROM suspended_evidence)
       AND EXISTS (SELECT FROM evidence_sources() WHERE classid = 'pg_proc'::regclass AND objid = 'seckill.no_evidence()'::regprocedure)
$$;
-- +goose StatementEnd

-- to_regclass would need USAGE on the schema.
-- +goose StatementBegin
CREATE FUNCTION seckill.relation_named(schema_name name, table_name name) RETURNS regclass
LANGUAGE plpgsql STABLE SET search_path = seckill, pg_temp AS $$
BEGIN
    RETURN (SELECT c.oid FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
            WHERE n.nspname = schema_name AND c.relname = table_name);
END $$;
-- +goose StatementEnd

-- Whether orders deduct from shop.stock: the reference schema is installed, and
-- the view reads its orders and no others.
-- +goose StatementBegin
CREATE FUNCTION seckill.reference_stock_counts() RETURNS boolean
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = seckill, pg_temp SET jit = off AS $$
DECLARE
    sources CONSTANT oid[] := evidence_relations();
BEGIN
    IF relation_named('shop', 'stock') IS NULL OR relation_named('seckill', 'reference_version') IS NULL THEN
        RETURN false;
    END IF;
    IF evidence_is_suspended() THEN
        RETURN (SELECT s.reference_stock_counts FROM suspended_evidence AS s);
    END IF;
    RETURN EXISTS (SELECT FROM reference_version WHERE version_id > 0 AND is_applied)
       AND ARRAY(SELECT c.oid::regclass FROM pg_class AS c
                 WHERE c.oid = ANY (sources) AND c.relkind IN ('r', 'p', 'f', 'm')
                   AND c.oid NOT IN (SELECT relation_tree(l.relation) FROM lookup_table AS l)) = ARRAY[relation_named('shop', 'orders')];
END $$;
-- +goose StatementEnd

-- Makes the definition the view, owned by the owner of the schema. Who could
-- read the view before, such as a gateway, still can.
-- +goose StatementBegin
CREATE FUNCTION seckill.replace_evidence(definition text, mark text) RETURNS void
LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    readers text[];
BEGIN
    readers := ARRAY['seckill_daemon', 'seckill_operator'] || ARRAY(
        SELECT CASE WHEN a.grantee = 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END
        FROM pg_class AS c CROSS JOIN LATERAL aclexplode(c.relacl) AS a
        WHERE c.oid = to_regclass('seckill.order_evidence') AND a.privilege_type = 'SELECT');
    DROP VIEW IF EXISTS seckill.order_evidence;
    EXECUTE 'CREATE VIEW seckill.order_evidence AS ' || definition;
    EXECUTE format('ALTER VIEW seckill.order_evidence OWNER TO %s', (SELECT nspowner::regrole FROM pg_namespace WHERE nspname = 'seckill'));
    EXECUTE 'GRANT SELECT ON seckill.order_evidence TO ' || array_to_string(readers, ', ');
    EXECUTE format('COMMENT ON VIEW seckill.order_evidence IS %L', mark);
    DELETE FROM seckill.suspended_evidence;
END $$;
-- +goose StatementEnd

-- A shop's SELECT with every column cast to its type, and without the rows that
-- have no reservation. coalesce keeps the planner from multiplying the column's
-- share of NULLs by itself, which would make it expect no rows at all.
-- +goose StatementBegin
CREATE FUNCTION seckill.evidence_over(query text) RETURNS text
LANGUAGE sql IMMUTABLE RETURN
    'SELECT reservation_id::text, order_id::text, request_id::text, activity_id::text, sku_id::text, '
    'activity_version::bigint, bucket_id::bigint, user_id::text, active::boolean, created_at::timestamptz '
    'FROM (' || query || ') AS orders '
    'WHERE coalesce(reservation_id::text <> ALL ((SELECT seckill.placeholders())::text[]), false)';
-- +goose StatementEnd

-- The SET clauses of these two make constants mean the same in both sessions.
-- +goose StatementBegin
CREATE FUNCTION seckill.suspend_evidence() RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET standard_conforming_strings = on SET DateStyle = ISO SET IntervalStyle = postgres AS $$
DECLARE
    kept seckill.suspended_evidence;
BEGIN
    LOCK TABLE seckill.suspended_evidence IN EXCLUSIVE MODE;
    IF seckill.evidence_is_suspended() THEN
        RETURN;
    END IF;
    kept := ROW(true, rtrim(pg_get_viewdef('seckill.order_evidence'::text::regclass), ';'),
                obj_description('seckill.order_evidence'::text::regclass, 'pg_class'), seckill.reference_stock_counts());
    PERFORM seckill.replace_evidence('SELECT * FROM seckill.no_evidence()', 'taken off by seckill.suspend_evidence()');
    INSERT INTO seckill.suspended_evidence SELECT kept.*;
    INSERT INTO seckill.audit_log (actor, action) VALUES (session_user, 'evidence_suspended');
END $$;
-- +goose StatementEnd
COMMENT ON FUNCTION seckill.suspend_evidence IS
    'Takes order_evidence off the shop''s tables, so that they can be altered. Nothing is released until seckill.resume_evidence().';

-- +goose StatementBegin
CREATE FUNCTION seckill.resume_evidence() RETURNS void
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
COMMENT ON FUNCTION seckill.resume_evidence IS
    'Puts order_evidence back, over the tables and columns that now bear the names it was taken off from.';

REVOKE EXECUTE ON FUNCTION seckill.evidence_relations, seckill.evidence_is_suspended, seckill.relation_named, seckill.reference_stock_counts,
    seckill.replace_evidence, seckill.evidence_over, seckill.suspend_evidence, seckill.resume_evidence FROM PUBLIC;
GRANT EXECUTE ON FUNCTION seckill.placeholders TO PUBLIC;
GRANT EXECUTE ON FUNCTION seckill.reference_stock_counts TO seckill_daemon, seckill_operator;
GRANT EXECUTE ON FUNCTION seckill.suspend_evidence, seckill.resume_evidence TO seckill_installer;

-- +goose Down
SELECT seckill.resume_evidence();
-- +goose StatementBegin
DO $$
BEGIN
    IF seckill.evidence_is_shipped() THEN
        EXECUTE format('COMMENT ON VIEW seckill.order_evidence IS %L', 'seckill-reconciler shipped view ' || seckill.evidence_hash());
    END IF;
    IF NOT EXISTS (SELECT FROM pg_depend WHERE refclassid = 'pg_proc'::regclass AND refobjid = 'seckill.placeholders()'::regprocedure) THEN
        DROP FUNCTION seckill.placeholders;
    END IF;
END $$;
-- +goose StatementEnd
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.evidence_is_shipped() RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = seckill, pg_temp AS $$
BEGIN
    RETURN coalesce(obj_description(to_regclass('seckill.order_evidence'), 'pg_class')
                    = 'seckill-reconciler shipped view ' || evidence_hash(), false);
END $$;
-- +goose StatementEnd
DROP FUNCTION seckill.resume_evidence, seckill.suspend_evidence, seckill.evidence_over, seckill.replace_evidence,
    seckill.reference_stock_counts, seckill.relation_named, seckill.evidence_is_suspended, seckill.evidence_relations;
DROP TABLE seckill.suspended_evidence;
