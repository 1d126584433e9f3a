-- The order trigger costs the shop less. An insert runs no dynamic SQL. Once
-- install_order_fence() has run again, an update that changes neither reservation
-- nor order number calls no function. This step touches no order table, and the
-- triggers of earlier releases stay valid.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

-- column_texts() without dynamic SQL. write_order_columns() replaces this body by
-- one that names the columns of each order table.
-- +goose StatementBegin
CREATE FUNCTION seckill.order_columns(order_row anyelement, columns text[]) RETURNS text[]
LANGUAGE plpgsql STABLE AS $$
BEGIN
    RETURN column_texts(order_row, columns);
END $$;
-- +goose StatementEnd

-- Each branch is chosen by the names that it reads, so it returns what column_texts()
-- would. That function still serves for any other names, for a column that was
-- renamed, and in a session that knew a column with another type.
-- +goose StatementBegin
CREATE FUNCTION seckill.write_order_columns() RETURNS void
LANGUAGE plpgsql VOLATILE SET search_path = seckill, pg_temp AS $$
DECLARE
    body text;
BEGIN
    -- Two installations at once would fail on the function's row in the catalog.
    PERFORM pg_advisory_xact_lock(hashtextextended('seckill.order_columns', 0));
    -- Names are always quoted: PL/pgSQL reserves words that SQL does not.
    SELECT string_agg(DISTINCT branch, '' ORDER BY branch) INTO body
    FROM order_table AS t CROSS JOIN LATERAL (
        SELECT format(E'    IF columns = %L::text[] THEN\n        RETURN ARRAY[%s];\n    END IF;\n', array_agg(c.name ORDER BY c.place),
                      string_agg(CASE WHEN c.name = '' THEN 'NULL' ELSE format('order_row."%s"::text COLLATE "C"', replace(c.name, '"', '""')) END,
                                 ', ' ORDER BY c.place))
        FROM (SELECT coalesce(n.name, ''), n.place
              FROM unnest(ARRAY[t.reservation_column::text, t.order_column::text, t.columns ->> 'activity_id', t.columns ->> 'sku_id',
                                t.columns ->> 'activity_version', t.columns ->> 'bucket_id', t.columns ->> 'user_id'])
                   WITH ORDINALITY AS n (name, place)) AS c (name, place)) AS b (branch);
    IF body IS NOT NULL THEN
        EXECUTE format('CREATE OR REPLACE FUNCTION seckill.order_columns(order_row anyelement, columns text[]) RETURNS text[] '
                       'LANGUAGE plpgsql STABLE AS %L',
                       E'\nBEGIN\n' || body || E'    RETURN column_texts(order_row, columns);\n'
                       'EXCEPTION WHEN undefined_column OR datatype_mismatch THEN\n    RETURN column_texts(order_row, columns);\nEND ');
    END IF;
END $$;
-- +goose StatementEnd
REVOKE EXECUTE ON FUNCTION seckill.order_columns, seckill.write_order_columns FROM PUBLIC;
SELECT seckill.write_order_columns();

-- Notes the name that an order table has now, lets its owner add partitions for good,
-- and has the trigger learn its columns. The earlier name stays while another table
-- has it, so that installing on the old table does not hide a swap.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.refresh_order_table("table" regclass) RETURNS void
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
    PERFORM write_order_columns();
END $$;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.order_fence() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off AS $$
DECLARE
    placeholder  CONSTANT text := TG_ARGV[7];
    reservation  text;
    earlier      text;
    mapped       CONSTANT text[] := order_columns(NEW, TG_ARGV[0:6]);
    new_ids      CONSTANT text[] := mapped[1:2]; -- the reservation and the order number
    old_ids      text[];
    claim        reservation_claim;
BEGIN
    reservation := nullif(nullif(new_ids[1], ''), placeholder);
    IF current_setting('session_replication_role') = 'replica' THEN
        IF claim_is_replicated(reservation) THEN
            RETURN NEW; -- the publisher has decided
        END IF;
    END IF;
    IF TG_OP = 'UPDATE' THEN
        old_ids := (order_columns(OLD, TG_ARGV[0:6]))[1:2];
        earlier := nullif(nullif(old_ids[1], ''), placeholder);
    END IF;

    IF earlier IS NOT NULL THEN
        IF earlier IS DISTINCT FROM reservation THEN
            RAISE EXCEPTION 'reservation_id may not change: the order belongs to reservation %', earlier
                USING ERRCODE = 'SK003';
        END IF;
        -- A row that moves to another partition arrives there as an INSERT, so
        -- in a partition the claim must follow before the row does.
        IF (TG_WHEN = 'AFTER' AND new_ids <> old_ids) OR pg_partition_root(TG_RELID) IS NOT NULL THEN
            IF new_ids[2] IS NOT NULL THEN
                PERFORM renumber_claim(reservation, new_ids[2]);
            ELSIF TG_WHEN = 'BEFORE' AND EXISTS (SELECT FROM pg_attribute
                                                 WHERE attrelid = TG_RELID AND attname = TG_ARGV[1] AND attgenerated = 's') THEN
                PERFORM renumber_claim(reservation, NULL); -- not computed yet: the AFTER trigger fills it in
            END IF;
        END IF;
        RETURN NEW;
    END IF;
    IF reservation IS NULL OR TG_WHEN = 'BEFORE' THEN
        RETURN NEW;
    END IF;

    IF mapped[2] IS NULL THEN
        PERFORM column_texts(NEW, TG_ARGV[1:1]); -- which fails if the column is gone
        RAISE EXCEPTION 'the order of reservation % has no %', reservation, TG_ARGV[1]
            USING ERRCODE = 'not_null_violation',
                  HINT = 'Insert it with a temporary number, or name a column that is always set in seckill.install_order_fence().';
    END IF;
    claim.reservation_id := reservation;
    claim.outcome := 'ORDER';
    claim.order_id := mapped[2];
    claim.activity_id := mapped[3];
    claim.sku_id := mapped[4];
    claim.activity_version := number_or_null(mapped[5]);
    claim.bucket_id := number_or_null(mapped[6]);
    claim.user_id := mapped[7];
    PERFORM claim_order(claim);
    RETURN NEW;
END $$;
-- +goose StatementEnd

DROP FUNCTION seckill.fence_triggers;

-- The triggers of an order table. tgtype: row 1, before 2, insert 4, update 16.
-- condition is what an installation writes, spelled as PostgreSQL prints it.
-- valid_conditions adds those of earlier releases, '' being none.
--
-- AFTER INSERT, because a BEFORE trigger would claim rows that an upsert or a
-- later trigger then drops. The names sort last, so that no other BEFORE trigger
-- changes the row after ours. Values are compared byte by byte, as claims are.
--
-- A BEFORE trigger cannot see a new generated number. It needs the number only for
-- a row that moves to another partition, so only such a table keeps the wide conditions.
-- +goose StatementBegin
CREATE FUNCTION seckill.fence_triggers(entry seckill.order_table)
RETURNS TABLE (name text, tgtype integer, event text, condition text, valid_conditions text[])
LANGUAGE plpgsql STABLE ROWS 3 SET search_path = seckill, pg_temp AS $$
DECLARE
    nothing     CONSTANT text[] := array_remove(ARRAY['', entry.columns ->> 'placeholder'], NULL);
    reserved    CONSTANT text := format('%I::text <> ALL (''%s''::text[])', entry.reservation_column, replace(nothing::text, '''', ''''''));
    differs     CONSTANT text := '(old.%1$I::text COLLATE "C") IS DISTINCT FROM new.%1$I::text';
    changed     CONSTANT text := format('%s OR new.%s AND %s', format(differs, entry.reservation_column), reserved, format(differs, entry.order_column));
    rebooked    CONSTANT text := format('old.%1$I IS DISTINCT FROM new.%1$I', entry.reservation_column);
    wide_after  CONSTANT text := format('old.%1$s OR new.%1$s', reserved);
    wide_before CONSTANT text := 'old.' || reserved;
    relations   CONSTANT oid[] := ARRAY(SELECT relation_tree(entry.relation));
    generated   CONSTANT boolean := EXISTS (
        SELECT FROM pg_attribute WHERE attrelid = ANY (relations) AND attname = entry.order_column AND attgenerated <> '');
    wide        CONSTANT boolean := generated AND pg_partition_root(entry.relation) IS NOT NULL;
BEGIN
    RETURN QUERY VALUES
        ('zzz_seckill_order_insert', 5, 'AFTER INSERT', 'new.' || reserved, ARRAY['new.' || reserved, '']),
        ('zzz_seckill_order_update', 17, 'AFTER UPDATE', CASE WHEN wide THEN wide_after ELSE changed END, ARRAY[changed, wide_after, rebooked]),
        ('zzz_seckill_order_change', 19, 'BEFORE UPDATE', CASE WHEN wide THEN wide_before WHEN generated THEN rebooked ELSE changed END,
         ARRAY[changed, wide_before, rebooked]);
END $$;
-- +goose StatementEnd
REVOKE EXECUTE ON FUNCTION seckill.fence_triggers FROM PUBLIC;
GRANT EXECUTE ON FUNCTION seckill.fence_triggers, seckill.trigger_has_condition TO seckill_installer;

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.order_table_problems(entry seckill.order_table) RETURNS SETOF text
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = seckill, pg_temp SET quote_all_identifiers = off AS $$
DECLARE
    relations oid[];
BEGIN
    IF NOT EXISTS (SELECT FROM pg_class WHERE oid = entry.relation) THEN
        RETURN NEXT format('order table with oid %s was dropped: if no orders are created there any more, run '
                           'SELECT seckill.remove_order_fence(%L)', entry.relation::oid, entry.relation::oid);
        RETURN;
    END IF;
    relations := ARRAY(SELECT relation_tree(entry.relation));
    RETURN QUERY
    SELECT format('%s is a foreign table or no table: triggers of another server cannot be checked', c.oid::regclass)
    FROM pg_class AS c WHERE c.oid = ANY (relations) AND c.relkind NOT IN ('r', 'p');
    RETURN QUERY
    SELECT CASE WHEN a.attname IS NULL
                THEN format('%s has no column %s: run seckill.install_order_fence() again with the new name', c.oid::regclass, needed.column_name)
                ELSE format('column %I of %s is GENERATED VIRTUAL, and a trigger cannot read such a column: '
                            'run seckill.install_order_fence() again with a stored one', needed.column_name, c.oid::regclass) END
    FROM pg_class AS c
    CROSS JOIN (VALUES (entry.reservation_column), (entry.order_column)) AS needed (column_name)
    LEFT JOIN pg_attribute AS a ON a.attrelid = c.oid AND a.attname = needed.column_name AND NOT a.attisdropped
    WHERE c.oid = ANY (relations) AND (a.attname IS NULL OR a.attgenerated = 'v');
    RETURN QUERY
    SELECT format('%s has no enabled %s trigger of the order fence: run %s', c.oid::regclass, needed.event, install_command(entry.relation, entry))
    FROM pg_class AS c CROSS JOIN fence_triggers(entry) AS needed
    WHERE c.oid = ANY (relations) AND c.relkind IN ('r', 'p')
      AND NOT EXISTS (
        SELECT FROM pg_trigger AS g
        WHERE g.tgrelid = c.oid
          AND g.tgfoid = 'seckill.order_fence()'::regprocedure
          AND g.tgtype = needed.tgtype
          AND g.tgenabled = 'A'
          AND NOT g.tgdeferrable
          AND g.tgattr = ''::int2vector
          AND g.tgargs = entry.trigger_arguments
          -- A partition's trigger has the condition of its parent's.
          AND (g.tgparentid <> 0 OR trigger_has_condition(g.oid, VARIADIC needed.valid_conditions)));
END $$;
-- +goose StatementEnd

-- Whether an installation would give the table's triggers other conditions.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.has_earlier_triggers("table" regclass) RETURNS boolean
LANGUAGE sql STABLE SET search_path = seckill, pg_temp SET quote_all_identifiers = off AS $$
    SELECT EXISTS (
        SELECT FROM order_table AS t CROSS JOIN LATERAL fence_triggers(t) AS f
        JOIN pg_trigger AS g ON g.tgrelid = t.relation AND g.tgtype = f.tgtype AND g.tgfoid = 'seckill.order_fence()'::regprocedure
        WHERE t.relation = "table" AND g.tgparentid = 0 AND NOT trigger_has_condition(g.oid, f.condition))
$$;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.fence_warnings() RETURNS SETOF text
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET jit = off AS $$
DECLARE
    in_place CONSTANT boolean := NOT EXISTS (SELECT FROM fence_problems());
    entry    order_table;
    install  text;
BEGIN
    FOR entry IN
        SELECT t.* FROM order_table AS t JOIN pg_class AS c ON c.oid = t.relation WHERE NOT fenced_from_above(t.relation) ORDER BY t.relation
    LOOP
        install := install_command(entry.relation, entry);
        RETURN QUERY
        SELECT w FROM unnamed_placeholder(entry.relation, entry.reservation_column, entry.columns ->> 'placeholder') AS w WHERE w IS NOT NULL;
        IF EXISTS (SELECT FROM pg_trigger WHERE tgrelid = entry.relation AND tgfoid = 'seckill.order_fence()'::regprocedure AND tgqual IS NULL) THEN
            RETURN NEXT format('%s has the triggers of an earlier release, which cost every ordinary order some time and '
                               'do not follow a new order number. An UPDATE that renumbers a flash-sale order and moves it to '
                               'another partition fails with SK002: run %s', entry.relation, install);
        ELSIF in_place AND has_earlier_triggers(entry.relation) THEN
            RETURN NEXT format('%s has the triggers of an earlier release, which slow down every payment and cancellation '
                               'of a flash-sale order: run %s', entry.relation, install);
        END IF;
        IF relation_named(entry.schema_name, entry.table_name) IS NULL THEN
            RETURN NEXT format('%s was fenced under another name, so a swap under this one would go unnoticed: run %s', entry.relation, install);
        END IF;
        RETURN QUERY
        SELECT format('%s cannot add partitions to %s: run %s', maker, entry.relation, install)
        FROM partition_makers(entry.relation) AS maker WHERE NOT has_function_privilege(maker::oid, 'seckill.order_fence()', 'EXECUTE');
        RETURN QUERY
        SELECT format('column %I of %s is gone or GENERATED VIRTUAL, so new claims have no %s: '
                      'run seckill.install_order_fence() again with a stored column, or without this one', m.value, entry.relation, m.key)
        FROM jsonb_each_text(entry.columns - 'placeholder') AS m
        WHERE NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = entry.relation AND attname = m.value AND attgenerated <> 'v');

        CONTINUE WHEN NOT in_place; -- the view may not be readable
        IF entry.relation <> ALL (evidence_relations()) THEN
            RETURN NEXT format('order_evidence does not read %s, so its orders may count as missing: run "reconciler migrate evidence FILE", '
                               'or SELECT seckill.remove_order_fence(%L) if no orders are made there', entry.relation, entry.relation);
        END IF;
        CONTINUE WHEN NOT entry.columns ? 'placeholder'
                   OR EXISTS (SELECT FROM evidence_sources() WHERE classid = 'pg_proc'::regclass AND objid = 'seckill.placeholders()'::regprocedure);
        IF EXISTS (SELECT FROM order_evidence WHERE reservation_id = entry.columns ->> 'placeholder') THEN
            RETURN NEXT format('order_evidence shows the placeholder of %s as a reservation, so ordinary orders may count as sold units: '
                               'run "reconciler migrate evidence FILE" again', entry.relation);
        END IF;
    END LOOP;
END $$;
-- +goose StatementEnd

-- +goose Down

-- The earlier check does not know the new conditions. Where a table has them, it
-- stops releases and asks for install_order_fence().
DROP FUNCTION seckill.fence_triggers;
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.fence_triggers(entry seckill.order_table)
RETURNS TABLE (name text, tgtype integer, event text, condition text, earlier_condition text)
LANGUAGE plpgsql STABLE ROWS 3 SET search_path = seckill, pg_temp AS $$
DECLARE
    nothing  CONSTANT text[] := array_remove(ARRAY['', entry.columns ->> 'placeholder'], NULL);
    reserved CONSTANT text := format('%I::text <> ALL (''%s''::text[])', entry.reservation_column, replace(nothing::text, '''', ''''''));
    changed  CONSTANT text := format('old.%1$I IS DISTINCT FROM new.%1$I', entry.reservation_column);
BEGIN
    RETURN QUERY VALUES
        ('zzz_seckill_order_insert', 5, 'AFTER INSERT', 'new.' || reserved, ''),
        ('zzz_seckill_order_update', 17, 'AFTER UPDATE', format('old.%1$s OR new.%1$s', reserved), changed),
        ('zzz_seckill_order_change', 19, 'BEFORE UPDATE', 'old.' || reserved, changed);
END $$;
-- +goose StatementEnd
REVOKE EXECUTE ON FUNCTION seckill.fence_triggers FROM PUBLIC;
GRANT EXECUTE ON FUNCTION seckill.fence_triggers TO seckill_installer;
REVOKE EXECUTE ON FUNCTION seckill.trigger_has_condition FROM seckill_installer;
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.order_fence() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off AS $$
DECLARE
    placeholder  CONSTANT text := TG_ARGV[7];
    reservation  text;
    earlier      text;
    new_ids      text[]; -- the reservation and the order number
    old_ids      text[];
    mapped       text[];
    claim        reservation_claim;
BEGIN
    new_ids := column_texts(NEW, TG_ARGV[0:1]);
    reservation := nullif(nullif(new_ids[1], ''), placeholder);
    IF current_setting('session_replication_role') = 'replica' THEN
        IF claim_is_replicated(reservation) THEN
            RETURN NEW; -- the publisher has decided
        END IF;
    END IF;
    IF TG_OP = 'UPDATE' THEN
        old_ids := column_texts(OLD, TG_ARGV[0:1]);
        earlier := nullif(nullif(old_ids[1], ''), placeholder);
    END IF;

    IF earlier IS NOT NULL THEN
        IF earlier IS DISTINCT FROM reservation THEN
            RAISE EXCEPTION 'reservation_id may not change: the order belongs to reservation %', earlier
                USING ERRCODE = 'SK003';
        END IF;
        -- A row that moves to another partition arrives there as an INSERT, so
        -- in a partition the claim must follow before the row does.
        IF (TG_WHEN = 'AFTER' AND new_ids <> old_ids) OR pg_partition_root(TG_RELID) IS NOT NULL THEN
            IF new_ids[2] IS NOT NULL THEN
                PERFORM renumber_claim(reservation, new_ids[2]);
            ELSIF TG_WHEN = 'BEFORE' AND EXISTS (SELECT FROM pg_attribute
                                                 WHERE attrelid = TG_RELID AND attname = TG_ARGV[1] AND attgenerated = 's') THEN
                PERFORM renumber_claim(reservation, NULL); -- not computed yet: the AFTER trigger fills it in
            END IF;
        END IF;
        RETURN NEW;
    END IF;
    IF reservation IS NULL OR TG_WHEN = 'BEFORE' THEN
        RETURN NEW;
    END IF;

    mapped := column_texts(NEW, TG_ARGV[1:6]);
    IF mapped[1] IS NULL THEN
        RAISE EXCEPTION 'the order of reservation % has no %', reservation, TG_ARGV[1]
            USING ERRCODE = 'not_null_violation',
                  HINT = 'Insert it with a temporary number, or name a column that is always set in seckill.install_order_fence().';
    END IF;
    claim.reservation_id := reservation;
    claim.outcome := 'ORDER';
    claim.order_id := mapped[1];
    claim.activity_id := mapped[2];
    claim.sku_id := mapped[3];
    claim.activity_version := number_or_null(mapped[4]);
    claim.bucket_id := number_or_null(mapped[5]);
    claim.user_id := mapped[6];
    PERFORM claim_order(claim);
    RETURN NEW;
END $$;
-- +goose StatementEnd
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.order_table_problems(entry seckill.order_table) RETURNS SETOF text
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = seckill, pg_temp SET quote_all_identifiers = off AS $$
DECLARE
    relations oid[];
BEGIN
    IF NOT EXISTS (SELECT FROM pg_class WHERE oid = entry.relation) THEN
        RETURN NEXT format('order table with oid %s was dropped: if no orders are created there any more, run '
                           'SELECT seckill.remove_order_fence(%L)', entry.relation::oid, entry.relation::oid);
        RETURN;
    END IF;
    relations := ARRAY(SELECT relation_tree(entry.relation));
    RETURN QUERY
    SELECT format('%s is a foreign table or no table: triggers of another server cannot be checked', c.oid::regclass)
    FROM pg_class AS c WHERE c.oid = ANY (relations) AND c.relkind NOT IN ('r', 'p');
    RETURN QUERY
    SELECT CASE WHEN a.attname IS NULL
                THEN format('%s has no column %s: run seckill.install_order_fence() again with the new name', c.oid::regclass, needed.column_name)
                ELSE format('column %I of %s is GENERATED VIRTUAL, and a trigger cannot read such a column: '
                            'run seckill.install_order_fence() again with a stored one', needed.column_name, c.oid::regclass) END
    FROM pg_class AS c
    CROSS JOIN (VALUES (entry.reservation_column), (entry.order_column)) AS needed (column_name)
    LEFT JOIN pg_attribute AS a ON a.attrelid = c.oid AND a.attname = needed.column_name AND NOT a.attisdropped
    WHERE c.oid = ANY (relations) AND (a.attname IS NULL OR a.attgenerated = 'v');
    RETURN QUERY
    SELECT format('%s has no enabled %s trigger of the order fence: run %s', c.oid::regclass, needed.event, install_command(entry.relation, entry))
    FROM pg_class AS c CROSS JOIN fence_triggers(entry) AS needed
    WHERE c.oid = ANY (relations) AND c.relkind IN ('r', 'p')
      AND NOT EXISTS (
        SELECT FROM pg_trigger AS g
        WHERE g.tgrelid = c.oid
          AND g.tgfoid = 'seckill.order_fence()'::regprocedure
          AND g.tgtype = needed.tgtype
          AND g.tgenabled = 'A'
          AND NOT g.tgdeferrable
          AND g.tgattr = ''::int2vector
          AND g.tgargs = entry.trigger_arguments
          -- A partition's trigger has the condition of its parent's.
          AND (g.tgparentid <> 0 OR trigger_has_condition(g.oid, needed.condition, needed.earlier_condition)));
END $$;
-- +goose StatementEnd
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.has_earlier_triggers("table" regclass) RETURNS boolean
LANGUAGE sql STABLE SET search_path = seckill, pg_temp AS $$
    SELECT EXISTS (SELECT FROM pg_trigger WHERE tgrelid = "table" AND tgfoid = 'seckill.order_fence()'::regprocedure AND tgqual IS NULL)
$$;
-- +goose StatementEnd
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.refresh_order_table("table" regclass) RETURNS void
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
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.fence_warnings() RETURNS SETOF text
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET jit = off AS $$
DECLARE
    in_place CONSTANT boolean := NOT EXISTS (SELECT FROM fence_problems());
    entry    order_table;
    install  text;
BEGIN
    FOR entry IN
        SELECT t.* FROM order_table AS t JOIN pg_class AS c ON c.oid = t.relation WHERE NOT fenced_from_above(t.relation) ORDER BY t.relation
    LOOP
        install := install_command(entry.relation, entry);
        RETURN QUERY
        SELECT w FROM unnamed_placeholder(entry.relation, entry.reservation_column, entry.columns ->> 'placeholder') AS w WHERE w IS NOT NULL;
        IF has_earlier_triggers(entry.relation) THEN
            RETURN NEXT format('%s has the triggers of an earlier release, which cost every ordinary order some time and '
                               'do not follow a new order number. An UPDATE that renumbers a flash-sale order and moves it to '
                               'another partition fails with SK002: run %s', entry.relation, install);
        END IF;
        IF relation_named(entry.schema_name, entry.table_name) IS NULL THEN
            RETURN NEXT format('%s was fenced under another name, so a swap under this one would go unnoticed: run %s', entry.relation, install);
        END IF;
        RETURN QUERY
        SELECT format('%s cannot add partitions to %s: run %s', maker, entry.relation, install)
        FROM partition_makers(entry.relation) AS maker WHERE NOT has_function_privilege(maker::oid, 'seckill.order_fence()', 'EXECUTE');
        RETURN QUERY
        SELECT format('column %I of %s is gone or GENERATED VIRTUAL, so new claims have no %s: '
                      'run seckill.install_order_fence() again with a stored column, or without this one', m.value, entry.relation, m.key)
        FROM jsonb_each_text(entry.columns - 'placeholder') AS m
        WHERE NOT EXISTS (SELECT FROM pg_attribute WHERE attrelid = entry.relation AND attname = m.value AND attgenerated <> 'v');

        CONTINUE WHEN NOT in_place; -- the view may not be readable
        IF entry.relation <> ALL (evidence_relations()) THEN
            RETURN NEXT format('order_evidence does not read %s, so its orders may count as missing: run "reconciler migrate evidence FILE", '
                               'or SELECT seckill.remove_order_fence(%L) if no orders are made there', entry.relation, entry.relation);
        END IF;
        CONTINUE WHEN NOT entry.columns ? 'placeholder'
                   OR EXISTS (SELECT FROM evidence_sources() WHERE classid = 'pg_proc'::regclass AND objid = 'seckill.placeholders()'::regprocedure);
        IF EXISTS (SELECT FROM order_evidence WHERE reservation_id = entry.columns ->> 'placeholder') THEN
            RETURN NEXT format('order_evidence shows the placeholder of %s as a reservation, so ordinary orders may count as sold units: '
                               'run "reconciler migrate evidence FILE" again', entry.relation);
        END IF;
    END LOOP;
END $$;
-- +goose StatementEnd
DROP FUNCTION seckill.write_order_columns, seckill.order_columns;
