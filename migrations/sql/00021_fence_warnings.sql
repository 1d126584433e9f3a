-- What "reconciler doctor" says about order tables. None of it stops releases.

-- +goose Up

-- +goose StatementBegin
CREATE FUNCTION seckill.fence_warnings() RETURNS SETOF text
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
REVOKE EXECUTE ON FUNCTION seckill.fence_warnings FROM PUBLIC;
GRANT EXECUTE ON FUNCTION seckill.fence_warnings TO seckill_daemon, seckill_operator, seckill_installer;

-- As in step 11, but a placeholder is no reservation either.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.orders_without_reservation(max_rows integer DEFAULT 1000)
RETURNS TABLE (relation text, orders bigint, problem text)
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off AS $$
DECLARE
    entry    order_table;
    activity name;
    compared CONSTANT oid[] := ARRAY['text', 'varchar', 'bpchar', 'int2', 'int4', 'int8', 'uuid']::regtype[];
    wrong    name;
    live     text[];
BEGIN
    live := ARRAY(SELECT DISTINCT s.activity_id FROM scope AS s WHERE s.retention_until > clock_timestamp());
    FOR entry IN SELECT * FROM order_table AS t ORDER BY t.relation::oid LOOP
        relation := entry.relation::text;
        CONTINUE WHEN relation ~ '^[0-9]+$'; -- dropped, so that only its number is left: fence_problems() says so
        orders := NULL;
        problem := NULL;
        activity := entry.columns ->> 'activity_id';
        SELECT c.name INTO wrong FROM unnest(ARRAY[entry.reservation_column, activity]) WITH ORDINALITY AS c (name, nth)
        WHERE NOT EXISTS (SELECT FROM pg_attribute AS a WHERE a.attrelid = entry.relation AND a.attname = c.name
                          AND a.attnum > 0 AND NOT a.attisdropped AND a.atttypid = ANY (compared))
        ORDER BY c.nth LIMIT 1;
        IF activity IS NULL THEN
            problem := 'its order fence names no column of the activity, so that orders of flash sales are not told from others';
        ELSIF wrong IS NOT NULL THEN
            problem := format('its column %I is gone, or of a type that is not compared', wrong);
        ELSE
            BEGIN
                EXECUTE format('SELECT count(*) FROM (SELECT FROM %1$s AS o WHERE (o.%2$I IS NULL OR o.%2$I::text IN ('''', $3)) '
                               'AND o.%3$I::text = ANY ($1) LIMIT $2) AS o',
                               relation, entry.reservation_column, activity)
                INTO orders USING live, greatest(max_rows, 1), coalesce(entry.columns ->> 'placeholder', '');
            EXCEPTION
                WHEN undefined_table THEN
                    CONTINUE; -- dropped meanwhile
                WHEN insufficient_privilege OR undefined_column THEN
                    problem := SQLERRM;
            END;
        END IF;
        RETURN NEXT;
    END LOOP;
END $$;
-- +goose StatementEnd

-- +goose Down
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.orders_without_reservation(max_rows integer DEFAULT 1000)
RETURNS TABLE (relation text, orders bigint, problem text)
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off AS $$
DECLARE
    entry    order_table;
    activity name;
    compared CONSTANT oid[] := ARRAY['text', 'varchar', 'bpchar', 'int2', 'int4', 'int8', 'uuid']::regtype[];
    wrong    name;
    live     text[];
BEGIN
    live := ARRAY(SELECT DISTINCT s.activity_id FROM scope AS s WHERE s.retention_until > clock_timestamp());
    FOR entry IN SELECT * FROM order_table AS t ORDER BY t.relation::oid LOOP
        relation := entry.relation::text;
        CONTINUE WHEN relation ~ '^[0-9]+$'; -- dropped, so that only its number is left: fence_problems() says so
        orders := NULL;
        problem := NULL;
        activity := entry.columns ->> 'activity_id';
        SELECT c.name INTO wrong FROM unnest(ARRAY[entry.reservation_column, activity]) WITH ORDINALITY AS c (name, nth)
        WHERE NOT EXISTS (SELECT FROM pg_attribute AS a WHERE a.attrelid = entry.relation AND a.attname = c.name
                          AND a.attnum > 0 AND NOT a.attisdropped AND a.atttypid = ANY (compared))
        ORDER BY c.nth LIMIT 1;
        IF activity IS NULL THEN
            problem := 'its order fence names no column of the activity, so that orders of flash sales are not told from others';
        ELSIF wrong IS NOT NULL THEN
            problem := format('its column %I is gone, or of a type that is not compared', wrong);
        ELSE
            BEGIN
                EXECUTE format('SELECT count(*) FROM (SELECT FROM %1$s AS o WHERE (o.%2$I IS NULL OR o.%2$I::text = '''') '
                               'AND o.%3$I::text = ANY ($1) LIMIT $2) AS o',
                               relation, entry.reservation_column, activity)
                INTO orders USING live, greatest(max_rows, 1);
            EXCEPTION
                WHEN undefined_table THEN
                    CONTINUE; -- dropped meanwhile
                WHEN insufficient_privilege OR undefined_column THEN
                    problem := SQLERRM;
            END;
        END IF;
        RETURN NEXT;
    END LOOP;
END $$;
-- +goose StatementEnd
DROP FUNCTION seckill.fence_warnings;
