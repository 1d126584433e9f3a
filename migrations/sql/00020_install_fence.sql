-- Installation: triggers with a condition, placeholders, the table's name, and
-- what the owner of a partitioned table needs later.

-- +goose Up

-- Why ordinary orders would all name one reservation, or NULL: the column has a
-- constant default, of its own or of its domain, that is not the placeholder.
-- The default is not run, since it may be anybody's code. So of a constant that
-- is computed, such as repeat('0', 26), the named placeholder is believed.
-- +goose StatementBegin
CREATE FUNCTION seckill.unnamed_placeholder("table" regclass, reservation_column name, placeholder text) RETURNS text
LANGUAGE plpgsql STABLE SET search_path = seckill, pg_temp SET standard_conforming_strings = on AS $$
DECLARE
    relations CONSTANT oid[] := ARRAY(SELECT relation_tree("table"));
    one       record;
    literal   text[];
    value     text;
BEGIN
    FOR one IN
        SELECT a.attrelid::regclass AS relation, t.typoutput = 'bpcharout'::regproc AS padded,
               coalesce(d.adbin, t.typdefaultbin)::text AS tree, pg_get_expr(coalesce(d.adbin, t.typdefaultbin), a.attrelid) AS expression
        FROM pg_attribute AS a JOIN pg_type AS t ON t.oid = a.atttypid
        LEFT JOIN pg_attrdef AS d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
        WHERE a.attrelid = ANY (relations) AND a.attname = reservation_column AND a.attgenerated = ''
    LOOP
        CONTINUE WHEN one.tree IS NULL OR one.expression ~ '^\(*NULL\M' OR one.tree LIKE '%{SQLVALUEFUNCTION %' OR EXISTS (
            SELECT FROM regexp_matches(one.tree, 'funcid (\d+)', 'g') AS called (id)
            JOIN pg_proc AS p ON p.oid = called.id[1]::oid WHERE p.provolatile <> 'i');
        literal := regexp_match(one.expression, '^\(*(?:''((?:[^'']|'''')*)''|(\d+))\)*(?:::[\w ."():]+)?$');
        value := coalesce(replace(literal[1], '''''', ''''), literal[2]);
        IF one.padded THEN
            value := rtrim(value);
        END IF;
        CONTINUE WHEN value = '' OR coalesce(value, placeholder) = placeholder;
        RETURN format('column %I of %s has the constant default %s, so every ordinary order names the same reservation and the second is refused: '
                      'add "placeholder": %s to the last argument of seckill.install_order_fence(), or drop the default',
                      reservation_column, one.relation, one.expression, to_json(coalesce(value, '<its value>')));
    END LOOP;
    RETURN NULL;
END $$;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.check_fence_columns("table" regclass, reservation_column name, order_column name, columns jsonb) RETURNS void
LANGUAGE plpgsql STABLE SET search_path = seckill, pg_temp AS $$
DECLARE
    wrong text;
BEGIN
    SELECT string_agg(key, ', ') INTO wrong FROM jsonb_object_keys(columns) AS key
    WHERE key NOT IN ('activity_id', 'sku_id', 'activity_version', 'bucket_id', 'user_id', 'placeholder');
    IF wrong IS NOT NULL THEN
        RAISE EXCEPTION 'columns may name activity_id, sku_id, activity_version, bucket_id, user_id and placeholder, not %', wrong
            USING ERRCODE = 'invalid_parameter_value';
    END IF;
    IF jsonb_typeof(columns -> 'placeholder') <> 'string' THEN
        RAISE EXCEPTION 'the placeholder is one JSON string, such as "0", not %', columns -> 'placeholder'
            USING ERRCODE = 'invalid_parameter_value';
    END IF;
    SELECT string_agg(format('%I', wanted), ', ') INTO wrong
    FROM (SELECT reservation_column UNION SELECT order_column UNION SELECT value FROM jsonb_each_text(columns - 'placeholder')) AS w (wanted)
    WHERE NOT EXISTS (SELECT FROM pg_attribute AS a
                      WHERE a.attrelid = "table" AND a.attname = wanted AND a.attnum > 0 AND NOT a.attisdropped);
    IF wrong IS NOT NULL THEN
        RAISE EXCEPTION 'table % has no column %', "table", wrong USING ERRCODE = 'undefined_column';
    END IF;
    -- Reservations are looked up as text, which an index on character(n) does not serve.
    SELECT string_agg(format('%I %s', a.attname, format_type(a.atttypid, a.atttypmod)), ', ') INTO wrong
    FROM pg_attribute AS a JOIN pg_type AS t ON t.oid = a.atttypid
    WHERE a.attrelid = "table"
      AND (a.attname = reservation_column AND (t.typcategory <> 'S' OR a.atttypid = 'bpchar'::regtype)
           OR a.attname = order_column AND t.typcategory <> 'S' AND t.typoutput <> ALL ('{int2out,int4out,int8out,uuid_out}'::regproc[]));
    IF wrong IS NOT NULL THEN
        RAISE EXCEPTION 'table % has columns of a type that cannot be fenced: %', "table", wrong
            USING ERRCODE = 'datatype_mismatch',
                  HINT = 'A reservation id is text or varchar, an order id text, varchar, character, an integer or a uuid.';
    END IF;
    SELECT string_agg(format('%I is GENERATED %s', a.attname, CASE a.attgenerated WHEN 'v' THEN 'VIRTUAL' ELSE 'STORED' END), ', ') INTO wrong
    FROM pg_attribute AS a
    WHERE a.attrelid = "table"
      AND (a.attname = reservation_column AND a.attgenerated <> '' OR a.attname = order_column AND a.attgenerated = 'v');
    IF wrong IS NOT NULL THEN
        RAISE EXCEPTION 'table % has columns that a trigger cannot read: %', "table", wrong
            USING ERRCODE = 'invalid_object_definition',
                  HINT = 'The reservation id is an ordinary column. The order id is one too, or GENERATED STORED.';
    END IF;
    wrong := unnamed_placeholder("table", reservation_column, columns ->> 'placeholder');
    IF wrong IS NOT NULL THEN
        RAISE EXCEPTION '%', wrong USING ERRCODE = 'invalid_column_definition';
    END IF;
END $$;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE FUNCTION seckill.drop_fence_triggers("table" regclass) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER SET search_path = seckill, pg_temp AS $$
DECLARE
    one record;
BEGIN
    FOR one IN
        SELECT g.tgrelid::regclass AS relation, g.tgname AS name
        FROM relation_tree("table") AS t (relation) JOIN pg_trigger AS g ON g.tgrelid = t.relation
        WHERE g.tgfoid = 'seckill.order_fence()'::regprocedure AND g.tgparentid = 0
        ORDER BY g.tgrelid <> "table", g.tgrelid
    LOOP
        EXECUTE format('DROP TRIGGER %I ON %s', one.name, one.relation);
    END LOOP;
END $$;
-- +goose StatementEnd

-- Creates the triggers on the table and on those that inherit from it. Those of
-- partitions come with their parent's, and replace any that they had. The form
-- with three arguments stays for installers' scripts that call it.
-- +goose StatementBegin
CREATE FUNCTION seckill.create_fence_triggers(entry seckill.order_table) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER SET search_path = seckill, pg_temp SET lock_timeout = 0 SET standard_conforming_strings = on AS $$
DECLARE
    arguments text;
    one       record;
BEGIN
    arguments := concat_ws(', ', quote_literal(entry.reservation_column), quote_literal(entry.order_column),
        (SELECT string_agg(quote_literal(coalesce(entry.columns ->> m.name, '')), ', ' ORDER BY m.place)
         FROM unnest(ARRAY['activity_id', 'sku_id', 'activity_version', 'bucket_id', 'user_id']) WITH ORDINALITY AS m (name, place)),
        quote_literal(entry.columns ->> 'placeholder'));
    -- Short: whoever wants to write orders queues behind us meanwhile.
    PERFORM set_config('lock_timeout', '400ms', true);
    PERFORM drop_fence_triggers(entry.relation);
    FOR one IN
        SELECT c.oid::regclass AS relation, c.relispartition, f.name, f.event, f.condition
        FROM relation_tree(entry.relation) AS t (oid) JOIN pg_class AS c ON c.oid = t.oid CROSS JOIN fence_triggers(entry) AS f
        ORDER BY c.oid <> entry.relation, c.oid
    LOOP
        IF one.relation = entry.relation OR NOT one.relispartition THEN
            EXECUTE format('CREATE OR REPLACE TRIGGER %I %s ON %s FOR EACH ROW WHEN (%s) EXECUTE FUNCTION seckill.order_fence(%s)',
                           one.name, one.event, one.relation, one.condition, arguments);
        END IF;
        EXECUTE format('ALTER TABLE %s ENABLE ALWAYS TRIGGER %I', one.relation, one.name);
    END LOOP;
END $$;
-- +goose StatementEnd

-- Whether the table's triggers are from before this step: they run for ordinary
-- orders too, and not when an order gets another number.
-- +goose StatementBegin
CREATE FUNCTION seckill.has_earlier_triggers("table" regclass) RETURNS boolean
LANGUAGE sql STABLE SET search_path = seckill, pg_temp AS $$
    SELECT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = "table" AND tgfoid = 'seckill.order_fence()'::regprocedure AND tgqual IS NULL)
$$;
-- +goose StatementEnd

-- Who may add partitions to an order table.
-- +goose StatementBegin
CREATE FUNCTION seckill.partition_makers("table" regclass) RETURNS SETOF regrole
LANGUAGE sql STABLE SET search_path = seckill, pg_temp AS $$
    SELECT DISTINCT c.relowner::regrole FROM pg_class AS c WHERE c.oid = ANY (ARRAY(SELECT relation_tree("table"))) AND c.relkind = 'p'
$$;
-- +goose StatementEnd

-- Notes the name that an order table has now, and lets its owner add partitions
-- for good: copying a trigger to one takes the right to run its function. The
-- earlier name stays while another table has it, so that installing on the old
-- table does not hide a swap.
-- +goose StatementBegin
CREATE FUNCTION seckill.refresh_order_table("table" regclass) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp AS $$
DECLARE
    maker regrole;
BEGIN
    UPDATE order_table AS t SET schema_name = n.nspname, table_name = c.relname
    FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
    WHERE t.relation = "table" AND c.oid = "table"
      AND NOT EXISTS (SELECT FROM pg_class WHERE oid = relation_named(t.schema_name, t.table_name) AND relkind IN ('r', 'p', 'f'));
    FOR maker IN
        SELECT partition_makers(relation) FROM order_table WHERE relation = "table"
        EXCEPT
        SELECT a.grantee::regrole FROM pg_proc AS p CROSS JOIN LATERAL aclexplode(p.proacl) AS a WHERE p.oid = 'seckill.order_fence()'::regprocedure
    LOOP
        EXECUTE format('GRANT EXECUTE ON FUNCTION seckill.order_fence() TO %s', maker);
    END LOOP;
END $$;
-- +goose StatementEnd
SELECT seckill.refresh_order_table(relation) FROM seckill.order_table;

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.install_order_fence(
    "table" regclass, reservation_column name, order_column name, columns jsonb DEFAULT '{}')
RETURNS text
LANGUAGE plpgsql VOLATILE SECURITY INVOKER SET search_path = seckill, pg_temp SET row_security = off AS $$
DECLARE
    entry order_table;
    whole boolean;
BEGIN
    IF current_setting('transaction_isolation') <> 'read committed' THEN
        RAISE EXCEPTION 'install_order_fence needs isolation level read committed' USING ERRCODE = 'SK012';
    END IF;
    columns := coalesce(columns, '{}');
    PERFORM check_fence_columns("table", reservation_column, order_column, columns);

    -- Installed already, with the same columns and whole: nothing slipped by, so
    -- the back-fill stands.
    SELECT t.* INTO entry FROM order_table AS t
    WHERE t.relation = "table" AND t.reservation_column = install_order_fence.reservation_column
      AND t.order_column = install_order_fence.order_column AND t.columns = install_order_fence.columns;
    whole := FOUND AND NOT EXISTS (SELECT FROM order_table_problems(entry));
    entry.relation := "table";
    entry.reservation_column := reservation_column;
    entry.order_column := order_column;
    entry.columns := columns;

    IF NOT whole OR has_earlier_triggers("table") THEN
        -- A short wait for the lock, again and again: a long one would stop the sale.
        FOR attempt IN 1..20 LOOP
            BEGIN
                PERFORM create_fence_triggers(entry);
                EXIT;
            EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
                IF attempt = 20 THEN
                    RAISE;
                END IF;
                PERFORM pg_sleep(0.05 * attempt * (0.5 + random()));
            END;
        END LOOP;
    END IF;
    IF NOT whole THEN
        SELECT g.tgargs INTO entry.trigger_arguments FROM pg_trigger AS g
        WHERE g.tgrelid = "table" AND g.tgname = 'zzz_seckill_order_insert';
        EXECUTE format('SELECT clock_timestamp() WHERE NOT EXISTS (SELECT FROM %s)', "table") INTO entry.backfilled_at;
        PERFORM register_order_table(entry);
    END IF;
    PERFORM refresh_order_table("table");
    RETURN CASE WHEN entry.backfilled_at IS NULL THEN format('installed; run CALL seckill.backfill_order_fence(%L)', "table")
                ELSE 'installed' END;
END $$;
-- +goose StatementEnd

-- A table that has become part of another order table keeps that one's triggers.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.remove_order_fence("table" regclass) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER SET search_path = seckill, pg_temp AS $$
BEGIN
    IF NOT fenced_from_above("table") THEN
        PERFORM drop_fence_triggers("table");
    END IF;
    PERFORM unregister_order_table("table");
END $$;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.unregister_order_table("table" regclass) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp AS $$
DECLARE
    gone order_table;
BEGIN
    PERFORM commit_durably();
    DELETE FROM order_table WHERE relation = "table" RETURNING * INTO gone;
    IF NOT (FOUND AND fenced_from_above("table"))
       AND EXISTS (SELECT FROM pg_trigger AS g WHERE g.tgrelid = "table" AND g.tgfoid = 'seckill.order_fence()'::regprocedure) THEN
        RAISE EXCEPTION 'table % still has the order fence: run seckill.remove_order_fence() on the table that it was installed on', "table"
            USING ERRCODE = 'object_not_in_prerequisite_state';
    END IF;
    -- A copy that was fenced before the swap is watched under this name from now on.
    UPDATE order_table SET schema_name = gone.schema_name, table_name = gone.table_name
    WHERE relation = relation_named(gone.schema_name, gone.table_name);
END $$;
-- +goose StatementEnd

-- Claims the orders that were there before the fence, page by page along the
-- reservation column, each page a transaction of its own; an interrupted one
-- goes on where it stopped. It may not have SET clauses, since it commits.
-- +goose StatementBegin
CREATE OR REPLACE PROCEDURE seckill.backfill_order_fence("table" regclass, page_size integer DEFAULT 2000)
LANGUAGE plpgsql SECURITY INVOKER AS $$
DECLARE
    entry  seckill.order_table;
    mapped text;
    orders jsonb;
    place  text;
BEGIN
    LOOP
        PERFORM pg_catalog.set_config('row_security', 'off', true);
        PERFORM pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true);
        SELECT t.* INTO entry FROM seckill.order_table AS t WHERE t.relation = "table";
        IF NOT FOUND THEN
            RAISE EXCEPTION 'table % has no order fence: run seckill.install_order_fence() first', "table"
                USING ERRCODE = 'object_not_in_prerequisite_state';
        END IF;
        EXIT WHEN entry.backfilled_at IS NOT NULL;
        SELECT string_agg(format('o.%I::text AS %I', m.value, m.key), ', ') INTO mapped
        FROM jsonb_each_text(entry.columns - 'placeholder'
                             || jsonb_build_object('reservation_id', entry.reservation_column, 'order_id', entry.order_column)) AS m;
        EXECUTE format(
            'SELECT coalesce(jsonb_agg(page), ''[]''), max(reservation_id) FROM ('
            'SELECT %1$s FROM %2$s AS o WHERE o.%3$I::text > $1 AND o.%3$I::text <> $2 '
            'ORDER BY o.%3$I::text FETCH FIRST $3 ROWS WITH TIES) AS page',
            mapped, entry.relation, entry.reservation_column)
        INTO orders, place USING entry.backfill_position, coalesce(entry.columns ->> 'placeholder', ''), greatest(page_size, 1);
        PERFORM seckill.claim_existing_orders("table", orders, place, jsonb_array_length(orders) < greatest(page_size, 1));
        COMMIT;
    END LOOP;
END $$;
-- +goose StatementEnd

REVOKE EXECUTE ON FUNCTION seckill.unnamed_placeholder, seckill.drop_fence_triggers, seckill.create_fence_triggers(seckill.order_table),
    seckill.has_earlier_triggers, seckill.partition_makers, seckill.refresh_order_table FROM PUBLIC;
GRANT EXECUTE ON FUNCTION seckill.unnamed_placeholder, seckill.drop_fence_triggers, seckill.create_fence_triggers(seckill.order_table),
    seckill.has_earlier_triggers, seckill.refresh_order_table TO seckill_installer;

-- +goose Down
-- +goose StatementBegin
DO $$
DECLARE
    tables text := (SELECT string_agg(relation::text, ', ') FROM seckill.order_table WHERE columns ? 'placeholder');
BEGIN
    IF tables IS NOT NULL THEN
        RAISE EXCEPTION 'the order fence of % has a placeholder: earlier steps would refuse its ordinary orders', tables
            USING HINT = 'Run seckill.remove_order_fence() first.';
    END IF;
END $$;
-- +goose StatementEnd
-- +goose StatementBegin
CREATE OR REPLACE PROCEDURE seckill.backfill_order_fence("table" regclass, page_size integer DEFAULT 2000)
LANGUAGE plpgsql SECURITY INVOKER AS $$
DECLARE
    entry   seckill.order_table;
    mapped  text[];
    orders  jsonb;
    rows    bigint;
    place   text;
BEGIN
    LOOP
        PERFORM pg_catalog.set_config('row_security', 'off', true);
        PERFORM pg_catalog.set_config('search_path', 'pg_catalog, pg_temp', true);
        SELECT t.* INTO entry FROM seckill.order_table AS t WHERE t.relation = "table";
        IF NOT FOUND THEN
            RAISE EXCEPTION 'table % has no order fence: run seckill.install_order_fence() first', "table"
                USING ERRCODE = 'object_not_in_prerequisite_state';
        END IF;
        EXIT WHEN entry.backfilled_at IS NOT NULL;
        SELECT array_agg(CASE WHEN entry.columns ? c.name THEN format('%I::text', entry.columns ->> c.name) ELSE 'NULL' END ORDER BY c.place)
        INTO mapped
        FROM unnest(ARRAY['activity_id', 'sku_id', 'activity_version', 'bucket_id', 'user_id']) WITH ORDINALITY AS c (name, place);
        EXECUTE format(
            'SELECT coalesce(jsonb_agg(jsonb_build_object(''reservation_id'', %1$I::text, ''order_id'', %2$I::text, '
            '''activity_id'', %3$s, ''sku_id'', %4$s, ''activity_version'', %5$s, ''bucket_id'', %6$s, ''user_id'', %7$s)), ''[]''), '
            'count(*), max(%1$I)::text '
            'FROM (SELECT * FROM %8$s WHERE %1$I > $1 ORDER BY %1$I FETCH FIRST $2 ROWS WITH TIES) AS page',
            entry.reservation_column, entry.order_column, mapped[1], mapped[2], mapped[3], mapped[4], mapped[5],
            entry.relation)
        INTO orders, rows, place USING entry.backfill_position, greatest(page_size, 1);
        PERFORM seckill.claim_existing_orders("table", orders, place, rows < greatest(page_size, 1));
        COMMIT;
    END LOOP;
END $$;
-- +goose StatementEnd
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.unregister_order_table("table" regclass) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp AS $$
BEGIN
    PERFORM commit_durably();
    IF EXISTS (SELECT FROM pg_trigger AS g WHERE g.tgrelid = "table" AND g.tgfoid = 'seckill.order_fence()'::regprocedure) THEN
        RAISE EXCEPTION 'table % still has the order fence: run seckill.remove_order_fence()', "table"
            USING ERRCODE = 'object_not_in_prerequisite_state';
    END IF;
    DELETE FROM order_table WHERE relation = "table";
END $$;
-- +goose StatementEnd
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.remove_order_fence("table" regclass) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER SET search_path = seckill, pg_temp AS $$
DECLARE
    one record;
BEGIN
    FOR one IN
        SELECT g.tgrelid::regclass AS relation, g.tgname AS name
        FROM relation_tree("table") AS t (relation) JOIN pg_trigger AS g ON g.tgrelid = t.relation
        WHERE g.tgfoid = 'seckill.order_fence()'::regprocedure AND g.tgparentid = 0
    LOOP
        EXECUTE format('DROP TRIGGER %I ON %s', one.name, one.relation);
    END LOOP;
    PERFORM unregister_order_table("table");
END $$;
-- +goose StatementEnd
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.install_order_fence(
    "table" regclass, reservation_column name, order_column name, columns jsonb DEFAULT '{}')
RETURNS text
LANGUAGE plpgsql VOLATILE SECURITY INVOKER SET search_path = seckill, pg_temp SET row_security = off AS $$
DECLARE
    arguments   text;
    entry       order_table;
    has_orders  boolean;
BEGIN
    IF current_setting('transaction_isolation') <> 'read committed' THEN
        RAISE EXCEPTION 'install_order_fence needs isolation level read committed' USING ERRCODE = 'SK012';
    END IF;
    columns := coalesce(columns, '{}');
    PERFORM check_fence_columns("table", reservation_column, order_column, columns);
    arguments := format('%L, %L, %L, %L, %L, %L, %L', reservation_column, order_column,
                        coalesce(columns ->> 'activity_id', ''), coalesce(columns ->> 'sku_id', ''),
                        coalesce(columns ->> 'activity_version', ''), coalesce(columns ->> 'bucket_id', ''),
                        coalesce(columns ->> 'user_id', ''));

    -- Installed already, with the same columns and whole: nothing slipped by.
    SELECT t.* INTO entry FROM order_table AS t
    WHERE t.relation = "table" AND t.reservation_column = install_order_fence.reservation_column
      AND t.order_column = install_order_fence.order_column AND t.columns = install_order_fence.columns;
    IF FOUND AND NOT EXISTS (SELECT FROM order_table_problems(entry)) THEN
        RETURN CASE WHEN entry.backfilled_at IS NULL THEN format('installed; run CALL seckill.backfill_order_fence(%L)', "table")
                    ELSE 'installed' END;
    END IF;

    -- A short wait for the lock, again and again: a long one would stop the sale.
    FOR attempt IN 1..20 LOOP
        BEGIN
            PERFORM create_fence_triggers("table", reservation_column, arguments);
            EXIT;
        EXCEPTION WHEN lock_not_available OR deadlock_detected THEN
            IF attempt = 20 THEN
                RAISE;
            END IF;
            PERFORM pg_sleep(0.05 * attempt * (0.5 + random()));
        END;
    END LOOP;

    EXECUTE format('SELECT EXISTS (SELECT FROM %s)', "table") INTO has_orders;
    entry := NULL;
    entry.relation := "table";
    entry.reservation_column := reservation_column;
    entry.order_column := order_column;
    entry.columns := columns;
    SELECT g.tgargs INTO entry.trigger_arguments FROM pg_trigger AS g
    WHERE g.tgrelid = "table" AND g.tgname = 'zzz_seckill_order_insert';
    IF NOT has_orders THEN
        entry.backfilled_at := clock_timestamp();
    END IF;
    PERFORM register_order_table(entry);
    RETURN CASE WHEN has_orders THEN format('installed; run CALL seckill.backfill_order_fence(%L)', "table") ELSE 'installed' END;
END $$;
-- +goose StatementEnd
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.check_fence_columns("table" regclass, reservation_column name, order_column name, columns jsonb) RETURNS void
LANGUAGE plpgsql STABLE SET search_path = seckill, pg_temp AS $$
DECLARE
    wrong text;
BEGIN
    SELECT string_agg(key, ', ') INTO wrong FROM jsonb_object_keys(columns) AS key
    WHERE key NOT IN ('activity_id', 'sku_id', 'activity_version', 'bucket_id', 'user_id');
    IF wrong IS NOT NULL THEN
        RAISE EXCEPTION 'columns may name activity_id, sku_id, activity_version, bucket_id and user_id, not %', wrong
            USING ERRCODE = 'invalid_parameter_value';
    END IF;
    SELECT string_agg(format('%I', wanted), ', ') INTO wrong
    FROM (SELECT reservation_column UNION SELECT order_column UNION SELECT value FROM jsonb_each_text(columns)) AS w (wanted)
    WHERE NOT EXISTS (SELECT FROM pg_attribute AS a
                      WHERE a.attrelid = "table" AND a.attname = wanted AND a.attnum > 0 AND NOT a.attisdropped);
    IF wrong IS NOT NULL THEN
        RAISE EXCEPTION 'table % has no column %', "table", wrong USING ERRCODE = 'undefined_column';
    END IF;
    -- The trigger reads rows as JSON, where character(n) keeps its padding.
    SELECT string_agg(format('%I %s', a.attname, format_type(a.atttypid, a.atttypmod)), ', ') INTO wrong
    FROM pg_attribute AS a JOIN pg_type AS t ON t.oid = a.atttypid
    WHERE a.attrelid = "table"
      AND (a.attname = reservation_column AND (t.typcategory <> 'S' OR a.atttypid = 'bpchar'::regtype)
           OR a.attname = order_column AND a.atttypid NOT IN ('int2'::regtype, 'int4'::regtype, 'int8'::regtype, 'uuid'::regtype)
              AND (t.typcategory <> 'S' OR a.atttypid = 'bpchar'::regtype));
    IF wrong IS NOT NULL THEN
        RAISE EXCEPTION 'table % has columns of a type that cannot be fenced: %', "table", wrong
            USING ERRCODE = 'datatype_mismatch',
                  HINT = 'A reservation id is text or varchar, an order id text, varchar, an integer or a uuid.';
    END IF;
END $$;
-- +goose StatementEnd
DROP FUNCTION seckill.refresh_order_table, seckill.partition_makers, seckill.has_earlier_triggers,
    seckill.create_fence_triggers(seckill.order_table), seckill.drop_fence_triggers, seckill.unnamed_placeholder;
