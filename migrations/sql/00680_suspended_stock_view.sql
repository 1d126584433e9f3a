-- A suspension also takes the stock view off the shop's tables, because their owner may not drop it.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

-- The stock view as it was before suspend_evidence(). At most one row.
CREATE TABLE seckill.suspended_stock_evidence (
    only_row   boolean PRIMARY KEY DEFAULT true CHECK (only_row),
    definition text NOT NULL
);

-- What a suspended stock view reads. A missing or empty view would switch off the checks that protect the stock.
-- +goose StatementBegin
CREATE FUNCTION seckill.no_stock_evidence() RETURNS SETOF record
LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    RAISE EXCEPTION 'the view seckill.stock_evidence is suspended: when the tables are altered, run `reconciler migrate evidence --resume`'
        USING ERRCODE = 'SK015';
END $$;
-- +goose StatementEnd

-- Whether the stock view itself names one of the objects of a system catalog.
-- +goose StatementBegin
CREATE FUNCTION seckill.stock_evidence_reads(catalog regclass, VARIADIC objects oid[]) RETURNS boolean
LANGUAGE sql STABLE SET search_path = pg_catalog, pg_temp AS $$
    SELECT EXISTS (SELECT FROM pg_rewrite AS r JOIN pg_depend AS d ON d.classid = 'pg_rewrite'::regclass AND d.objid = r.oid
                   WHERE r.ev_class = to_regclass('seckill.stock_evidence') AND d.refclassid = catalog AND d.refobjid = ANY (objects))
$$;
-- +goose StatementEnd

-- Changes the stock view's SELECT, and keeps its owner, readers, options and comment.
-- +goose StatementBegin
CREATE FUNCTION seckill.replace_stock_evidence(definition text) RETURNS void
LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    was      record;
    creation text;
BEGIN
    SELECT c.relowner::regrole AS owner, obj_description(c.oid, 'pg_class') AS mark,
           'WITH (' || array_to_string(c.reloptions, ', ') || ')' AS options,
           (SELECT string_agg(CASE WHEN a.grantee = 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END, ', ')
            FROM aclexplode(c.relacl) AS a WHERE a.privilege_type = 'SELECT') AS readers
    INTO was FROM pg_class AS c WHERE c.oid = to_regclass('seckill.stock_evidence');

    creation := format('CREATE OR REPLACE VIEW seckill.stock_evidence %s AS %s', was.options, definition);
    EXECUTE creation;
EXCEPTION WHEN invalid_table_definition THEN -- a column has another type now
    DROP VIEW seckill.stock_evidence;
    EXECUTE creation;
    EXECUTE format('ALTER VIEW seckill.stock_evidence OWNER TO %s', was.owner);
    EXECUTE format('COMMENT ON VIEW seckill.stock_evidence IS %L', was.mark);
    IF was.readers IS NOT NULL THEN
        EXECUTE 'GRANT SELECT ON seckill.stock_evidence TO ' || was.readers;
    END IF;
END $$;
-- +goose StatementEnd

-- The suspended view keeps its columns and its dependency on the registry, from which daemons tell how the shop keeps its stock.
-- +goose StatementBegin
CREATE FUNCTION seckill.suspend_stock_evidence() RETURNS void
LANGUAGE plpgsql VOLATILE SET client_min_messages = warning
SET search_path = pg_catalog, pg_temp SET standard_conforming_strings = on SET DateStyle = ISO SET IntervalStyle = postgres AS $$
DECLARE
    stock    CONSTANT regclass := to_regclass('seckill.stock_evidence');
    kept     text;
    columns  text;
    registry text;
BEGIN
    IF stock IS NULL OR seckill.stock_evidence_reads('pg_proc', 'seckill.no_stock_evidence()'::regprocedure) THEN
        RETURN;
    END IF;
    IF (SELECT relkind <> 'v' FROM pg_class WHERE oid = stock) THEN
        RAISE wrong_object_type USING MESSAGE = 'it is not a plain view';
    END IF;

    -- This fails unless the current role can also put the view back.
    kept := rtrim(pg_get_viewdef(stock), ';');
    PERFORM seckill.replace_stock_evidence(kept);

    SELECT string_agg(format('%I %s %s', attname, format_type(atttypid, atttypmod), 'COLLATE ' || nullif(attcollation, 0)::regcollation::text), ', ' ORDER BY attnum)
    INTO columns FROM pg_attribute WHERE attrelid = stock AND attnum > 0;
    IF seckill.stock_evidence_reads('pg_class', 'seckill.scope_allocation'::regclass, 'seckill.scope'::regclass) THEN
        registry := 'WHERE ''seckill.scope_allocation''::regclass IS NOT NULL';
    END IF;
    PERFORM seckill.replace_stock_evidence(format('SELECT * FROM seckill.no_stock_evidence() AS suspended (%s) %s', columns, registry));

    INSERT INTO seckill.suspended_stock_evidence (definition) VALUES (kept) ON CONFLICT (only_row) DO UPDATE SET definition = excluded.definition;
EXCEPTION WHEN syntax_error_or_access_rule_violation OR feature_not_supported THEN
    RAISE WARNING 'the view seckill.stock_evidence was skipped (%). If it blocks your migration, have its owner % drop it and create it again afterwards',
        SQLERRM, (SELECT relowner::regrole FROM pg_class WHERE oid = stock) USING ERRCODE = 'SK015';
END $$;
-- +goose StatementEnd

-- Puts the stock view back, unless the shop has dropped or replaced it. A failure only causes a warning,
-- because releases wait for the order view that returns in the same transaction.
-- +goose StatementBegin
CREATE FUNCTION seckill.resume_stock_evidence() RETURNS void
LANGUAGE plpgsql VOLATILE SET client_min_messages = warning
SET search_path = pg_catalog, pg_temp SET standard_conforming_strings = on SET DateStyle = ISO SET IntervalStyle = postgres AS $$
DECLARE
    kept CONSTANT text := (SELECT definition FROM seckill.suspended_stock_evidence);
BEGIN
    IF seckill.stock_evidence_reads('pg_proc', 'seckill.no_stock_evidence()'::regprocedure) THEN
        BEGIN
            PERFORM seckill.replace_stock_evidence(kept);
        EXCEPTION WHEN undefined_function THEN
            -- PostgreSQL forgets a cast that changes nothing. If the ids were text, the comparison with the registry now needs it.
            PERFORM seckill.replace_stock_evidence(regexp_replace(kept, '(\(v(_\d+)?\.(activity|sku)_id = [\w."]+)\)', '\1::text)', 'g'));
        END;
    END IF;
    DELETE FROM seckill.suspended_stock_evidence;
EXCEPTION
    WHEN lock_not_available OR deadlock_detected THEN
        RAISE WARNING 'the view seckill.stock_evidence stays suspended, because it or one of its tables is locked. Your stock is not checked '
            'until you run `reconciler migrate evidence --resume` again' USING ERRCODE = 'SK015';
    WHEN OTHERS THEN
        RAISE WARNING 'the view seckill.stock_evidence no longer fits the tables (%), so your stock is not checked and cancelled orders are not resold. '
            'Fix that and resume again. Or, as an administrator, run `DROP VIEW seckill.stock_evidence`, and add it with a corrected SELECT: '
            'see --stock in `reconciler adopt plan --help`', SQLERRM USING ERRCODE = 'SK015';
END $$;
-- +goose StatementEnd

-- Makes the definition the view, owned by the owner of the schema, and ends a suspension. Who could read the view before
-- still can. So can the gateway's login of "reconciler adopt", whose grant is lost if the view was dropped.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.replace_evidence(definition text, mark text) RETURNS void
LANGUAGE plpgsql VOLATILE SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    readers text[];
BEGIN
    readers := ARRAY['seckill_daemon', 'seckill_operator'] || ARRAY(
        SELECT CASE WHEN a.grantee = 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END
        FROM pg_class AS c CROSS JOIN LATERAL aclexplode(c.relacl) AS a
        WHERE c.oid = to_regclass('seckill.order_evidence') AND a.privilege_type = 'SELECT');
    IF has_table_privilege(to_regrole('seckill_gateway')::oid, 'seckill.reservation_claim', 'SELECT') THEN
        readers := array_append(readers, 'seckill_gateway');
    END IF;
    DROP VIEW IF EXISTS seckill.order_evidence;
    EXECUTE 'CREATE VIEW seckill.order_evidence AS ' || definition;
    EXECUTE format('ALTER VIEW seckill.order_evidence OWNER TO %s', (SELECT nspowner::regrole FROM pg_namespace WHERE nspname = 'seckill'));
    EXECUTE 'GRANT SELECT ON seckill.order_evidence TO ' || array_to_string(readers, ', ');
    EXECUTE format('COMMENT ON VIEW seckill.order_evidence IS %L', mark);
    DELETE FROM seckill.suspended_evidence;
    PERFORM seckill.resume_stock_evidence();
END $$;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.suspend_evidence() RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER
SET search_path = pg_catalog, pg_temp SET standard_conforming_strings = on SET DateStyle = ISO SET IntervalStyle = postgres AS $$
DECLARE
    kept seckill.suspended_evidence;
BEGIN
    LOCK TABLE seckill.suspended_evidence IN EXCLUSIVE MODE;
    IF seckill.evidence_is_suspended() THEN
        PERFORM seckill.suspend_stock_evidence();
        RETURN;
    END IF;
    kept := ROW(true, rtrim(pg_get_viewdef('seckill.order_evidence'::text::regclass), ';'),
                obj_description('seckill.order_evidence'::text::regclass, 'pg_class'), seckill.reference_stock_counts());
    PERFORM seckill.replace_evidence('SELECT * FROM seckill.no_evidence()', 'taken off by seckill.suspend_evidence()');
    INSERT INTO seckill.suspended_evidence SELECT kept.*;
    PERFORM seckill.suspend_stock_evidence();
    INSERT INTO seckill.audit_log (actor, action) VALUES (session_user, 'evidence_suspended');
END $$;
-- +goose StatementEnd

-- Puts both views back. The order view keeps its column paid.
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
        PERFORM seckill.resume_stock_evidence();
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

REVOKE EXECUTE ON FUNCTION seckill.stock_evidence_reads, seckill.replace_stock_evidence, seckill.suspend_stock_evidence, seckill.resume_stock_evidence FROM PUBLIC;
-- These only raise. Without the grant, a gateway would report a suspension as a missing privilege.
GRANT EXECUTE ON FUNCTION seckill.no_evidence, seckill.no_stock_evidence TO PUBLIC;

-- suspend_evidence() runs as its owner, who must be able to use these even if an administrator applies this step.
-- +goose StatementBegin
DO $$
BEGIN
    EXECUTE format('ALTER TABLE seckill.suspended_stock_evidence OWNER TO %1$s;
                    ALTER FUNCTION seckill.no_stock_evidence OWNER TO %1$s;
                    ALTER FUNCTION seckill.stock_evidence_reads OWNER TO %1$s;
                    ALTER FUNCTION seckill.replace_stock_evidence OWNER TO %1$s;
                    ALTER FUNCTION seckill.suspend_stock_evidence OWNER TO %1$s;
                    ALTER FUNCTION seckill.resume_stock_evidence OWNER TO %1$s',
                   (SELECT proowner::regrole FROM pg_proc WHERE oid = 'seckill.suspend_evidence()'::regprocedure));
END $$;
-- +goose StatementEnd

-- +goose Down
SELECT seckill.resume_stock_evidence();
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.replace_evidence(definition text, mark text) RETURNS void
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
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.suspend_evidence() RETURNS void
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
DROP FUNCTION seckill.resume_stock_evidence, seckill.suspend_stock_evidence, seckill.replace_stock_evidence, seckill.stock_evidence_reads, seckill.no_stock_evidence;
DROP TABLE seckill.suspended_stock_evidence;
REVOKE EXECUTE ON FUNCTION seckill.no_evidence FROM PUBLIC;
