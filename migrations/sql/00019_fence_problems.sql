-- More that stops releases: orders that go to another table than the fenced
-- one, columns that a trigger cannot read, and tables that the view cannot.

-- +goose Up

-- Triggers and views stay with a table that is renamed. The shop's statements
-- stay with the name. NULL: the table was dropped before this step.
ALTER TABLE seckill.order_table ADD COLUMN schema_name name, ADD COLUMN table_name name;
UPDATE seckill.order_table SET schema_name = n.nspname, table_name = c.relname
FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace WHERE c.oid = relation;

-- The relations above a table, with the distance to each.
-- +goose StatementBegin
CREATE FUNCTION seckill.relation_ancestors(child oid) RETURNS TABLE (relation oid, distance integer)
LANGUAGE plpgsql STABLE ROWS 2 SET search_path = seckill, pg_temp AS $$
BEGIN
    RETURN QUERY
    WITH RECURSIVE above (parent, steps) AS (
        SELECT i.inhparent, 1 FROM pg_inherits AS i WHERE i.inhrelid = child
        UNION
        SELECT i.inhparent, above.steps + 1 FROM above JOIN pg_inherits AS i ON i.inhrelid = above.parent
    )
    SELECT parent, steps FROM above;
END $$;
-- +goose StatementEnd

-- Whether the table has its triggers from an order table above it.
-- +goose StatementBegin
CREATE FUNCTION seckill.fenced_from_above(child oid) RETURNS boolean
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = seckill, pg_temp AS $$
BEGIN
    RETURN EXISTS (SELECT FROM relation_ancestors(child) AS a JOIN order_table AS t ON t.relation = a.relation);
END $$;
-- +goose StatementEnd

-- The call that gives a table the fence of this entry, for messages.
-- +goose StatementBegin
CREATE FUNCTION seckill.install_command("table" regclass, entry seckill.order_table) RETURNS text
LANGUAGE sql STABLE SET search_path = seckill, pg_temp AS $$
    SELECT format('SELECT seckill.install_order_fence(%L, %L, %L, %L)', "table", entry.reservation_column, entry.order_column, entry.columns)
$$;
-- +goose StatementEnd

-- The triggers of an order table. tgtype: row 1, before 2, insert 4, update 16.
--
-- AFTER INSERT, because a BEFORE trigger would claim rows that an upsert or a
-- later trigger then drops. The names sort last, so that no other BEFORE trigger
-- changes the row after ours. The conditions name no other column than the
-- reservation's, because PostgreSQL refuses to change the type of such a column.
-- They are spelled as PostgreSQL prints them.
-- +goose StatementBegin
CREATE FUNCTION seckill.fence_triggers(entry seckill.order_table)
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

-- Whether a trigger has one of the conditions, '' being none. Brackets and casts
-- are left out of the comparison: they vary with the type of the column.
-- +goose StatementBegin
CREATE FUNCTION seckill.trigger_has_condition(trigger_oid oid, VARIADIC conditions text[]) RETURNS boolean
LANGUAGE plpgsql STABLE COST 1000 SET search_path = seckill, pg_temp SET standard_conforming_strings = on AS $$
DECLARE
    noise CONSTANT text := '[()]|::[\w."]+';
    has   CONSTANT text := split_part(split_part(pg_get_triggerdef(trigger_oid), ' FOR EACH ROW WHEN ', 2), ' EXECUTE FUNCTION ', 1);
BEGIN
    RETURN regexp_replace(has, noise, '', 'g') IN (SELECT regexp_replace(c, noise, '', 'g') FROM unnest(conditions) AS c);
END $$;
-- +goose StatementEnd

-- What is wrong with the fence of one order table. The relations are an array,
-- and not a function's rows: the catalogs are then read by their indexes.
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

-- Where the shop may be making orders that the view does not show: in another
-- relation under an order table's name, or in a new parent of one. A parent
-- without the reservation column only lends columns, and makes no orders.
-- +goose StatementBegin
CREATE FUNCTION seckill.replaced_order_tables() RETURNS SETOF text
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = seckill, pg_temp SET jit = off AS $$
DECLARE
    entry  order_table;
    parent regclass;
    other  regclass;
    what   text;
    fenced boolean;
    steps  text[];
BEGIN
    FOR entry IN SELECT * FROM order_table ORDER BY relation LOOP
        SELECT a.relation INTO parent FROM relation_ancestors(entry.relation) AS a
        WHERE EXISTS (SELECT FROM pg_attribute WHERE attrelid = a.relation AND attname = entry.reservation_column)
        ORDER BY a.distance DESC LIMIT 1;
        FOREACH other IN ARRAY ARRAY[parent, nullif(relation_named(entry.schema_name, entry.table_name), parent)] LOOP
            CONTINUE WHEN other IS NULL OR other = entry.relation OR fenced_from_above(other);
            fenced := EXISTS (SELECT FROM order_table WHERE relation = other);
            CONTINUE WHEN fenced AND other = ANY (evidence_relations());
            what := format(CASE WHEN other = parent THEN '%s is a new parent of the order table %s'
                                ELSE '%s is no longer the table that was fenced under this name (now %s)' END, other, entry.relation);
            IF (SELECT relkind NOT IN ('r', 'p', 'f') FROM pg_class WHERE oid = other) THEN
                RETURN NEXT format('%s, and is no table: if every order still ends up in %s, confirm it with %s',
                                   what, entry.relation, install_command(entry.relation, entry));
                CONTINUE;
            END IF;
            steps := CASE WHEN NOT fenced THEN ARRAY[install_command(other, entry), format('CALL seckill.backfill_order_fence(%L)', other)] END
                     || ARRAY['reconciler migrate evidence FILE', format('SELECT seckill.remove_order_fence(%L)', entry.relation)];
            RETURN NEXT format('%s, so orders that are made there go unseen. Run, in this order: %s', what, array_to_string(steps, '; '));
        END LOOP;
    END LOOP;
END $$;
-- +goose StatementEnd

-- What the view cannot read whole. Each relation is read with the rights of the
-- owner of the view that names it. Our sessions have row_security off, so any
-- policy is an error there, also one that admits every row.
-- +goose StatementBegin
CREATE FUNCTION seckill.unreadable_evidence() RETURNS SETOF text
LANGUAGE plpgsql STABLE SET search_path = seckill, pg_temp AS $$
DECLARE
    sources CONSTANT oid[] := evidence_relations();
    one     record;
BEGIN
    FOR one IN
        SELECT DISTINCT t.oid::regclass AS relation, t.relowner::regrole AS owner, v.relowner::regrole AS reader,
               t.relrowsecurity, t.relforcerowsecurity
        FROM pg_class AS v
        JOIN pg_rewrite AS r ON r.ev_class = v.oid
        JOIN pg_depend AS d ON d.classid = 'pg_rewrite'::regclass AND d.objid = r.oid AND d.refclassid = 'pg_class'::regclass
        JOIN pg_class AS t ON t.oid = d.refobjid AND t.oid <> v.oid AND t.relkind IN ('r', 'p', 'v', 'm', 'f')
        WHERE v.oid = ANY (sources) AND v.relkind = 'v'
    LOOP
        IF NOT has_any_column_privilege(one.reader::oid, one.relation::oid, 'SELECT') THEN
            RETURN NEXT format('order_evidence may not read %1$s: run GRANT SELECT ON %1$s TO %2$s', one.relation, one.reader);
        END IF;
        CONTINUE WHEN NOT one.relrowsecurity;
        CONTINUE WHEN (SELECT rolsuper OR rolbypassrls FROM pg_roles WHERE oid = one.reader);
        IF one.relforcerowsecurity THEN
            RETURN NEXT format('row security on %1$s binds even its owner, so order_evidence cannot read it: run '
                               'ALTER TABLE %1$s NO FORCE ROW LEVEL SECURITY. If the shop connects as %2$s, first give the table '
                               'to a role that cannot log in, so that the policies still bind the shop', one.relation, one.owner);
        END IF;
        IF NOT pg_has_role(one.reader::oid, one.owner::oid, 'USAGE') THEN
            RETURN NEXT format('row security on %s keeps order_evidence from reading it: let its owner %s create a view with your SELECT '
                               'and grant SELECT on it to %s, then run "reconciler migrate evidence FILE" with a SELECT from that view',
                               one.relation, one.owner, one.reader);
        END IF;
    END LOOP;
END $$;
-- +goose StatementEnd

-- Why nothing may be released now; no row when the fence is in place. Every fence
-- call runs it, and planning these queries anew would take longer than they do.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.fence_problems() RETURNS SETOF text
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = seckill, pg_temp SET jit = off SET plan_cache_mode = force_generic_plan AS $$
BEGIN
    IF evidence_is_suspended() THEN
        RETURN NEXT 'the view seckill.order_evidence was taken off: when the tables are altered, run "reconciler migrate evidence --resume"';
        RETURN; -- reading a trigger's condition would wait for the ALTER TABLE
    END IF;
    IF NOT EXISTS (SELECT FROM order_table) THEN
        RETURN NEXT 'no order table has the fence: run seckill.install_order_fence() on each table that creates orders';
    END IF;
    RETURN QUERY SELECT replaced_order_tables();
    RETURN QUERY SELECT p.problem FROM order_table AS t CROSS JOIN LATERAL order_table_problems(t) AS p (problem)
                 WHERE NOT fenced_from_above(t.relation);
    RETURN QUERY SELECT format('the back-fill of %s is not done: run CALL seckill.backfill_order_fence(%L)', relation, relation)
                 FROM order_table WHERE backfilled_at IS NULL;
    RETURN QUERY SELECT evidence_problems();
    RETURN QUERY SELECT unreadable_evidence();
END $$;
-- +goose StatementEnd

REVOKE EXECUTE ON FUNCTION seckill.relation_ancestors, seckill.fenced_from_above, seckill.install_command, seckill.fence_triggers,
    seckill.trigger_has_condition, seckill.replaced_order_tables, seckill.unreadable_evidence FROM PUBLIC;
GRANT EXECUTE ON FUNCTION seckill.fenced_from_above, seckill.fence_triggers TO seckill_installer;
GRANT EXECUTE ON FUNCTION seckill.replaced_order_tables TO seckill_daemon, seckill_operator;

-- +goose Down

-- The earlier check accepts no condition on the INSERT trigger. Where there is
-- one, it stops releases and asks for install_order_fence().
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.fence_problems() RETURNS SETOF text
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = seckill, pg_temp AS $$
BEGIN
    IF NOT EXISTS (SELECT FROM order_table) THEN
        RETURN NEXT 'no order table has the fence: run seckill.install_order_fence() on each table that creates orders';
    END IF;
    RETURN QUERY SELECT p.problem FROM order_table AS t CROSS JOIN LATERAL order_table_problems(t) AS p (problem);
    RETURN QUERY SELECT format('the back-fill of %s is not done: run CALL seckill.backfill_order_fence(%L)', relation, relation)
                 FROM order_table WHERE backfilled_at IS NULL;
    RETURN QUERY SELECT evidence_problems();
END $$;
-- +goose StatementEnd
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.order_table_problems(entry seckill.order_table) RETURNS SETOF text
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = seckill, pg_temp AS $$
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
    SELECT format('%s has no enabled %s trigger of the order fence: run seckill.install_order_fence(%L, %L, %L, %L)',
                  c.oid::regclass, needed.label, entry.relation, entry.reservation_column, entry.order_column, entry.columns)
    FROM pg_class AS c
    CROSS JOIN (VALUES (5, 'AFTER INSERT'), (17, 'AFTER UPDATE'), (19, 'BEFORE UPDATE')) AS needed (tgtype, label)
    WHERE c.oid = ANY (relations) AND c.relkind IN ('r', 'p')
      AND NOT EXISTS (
        SELECT FROM pg_trigger AS g
        WHERE g.tgrelid = c.oid
          AND g.tgfoid = 'seckill.order_fence()'::regprocedure
          AND g.tgtype = needed.tgtype
          AND g.tgenabled = 'A'
          AND NOT g.tgdeferrable
          AND (needed.tgtype <> 5 OR g.tgqual IS NULL)
          AND g.tgattr = ''::int2vector
          AND g.tgargs = entry.trigger_arguments);
    RETURN QUERY
    SELECT format('%s has no column %s: run seckill.install_order_fence() again with the new name', c.oid::regclass, needed.column_name)
    FROM pg_class AS c
    CROSS JOIN (VALUES (entry.reservation_column), (entry.order_column)) AS needed (column_name)
    WHERE c.oid = ANY (relations)
      AND NOT EXISTS (SELECT FROM pg_attribute AS a
                      WHERE a.attrelid = c.oid AND a.attname = needed.column_name AND NOT a.attisdropped);
END $$;
-- +goose StatementEnd
DROP FUNCTION seckill.unreadable_evidence, seckill.replaced_order_tables, seckill.trigger_has_condition, seckill.fence_triggers,
    seckill.install_command, seckill.fenced_from_above, seckill.relation_ancestors;
ALTER TABLE seckill.order_table DROP COLUMN schema_name, DROP COLUMN table_name;
