-- The view can hide an order, as after a soft delete, and an UPDATE brings it back without running the order trigger.
-- So only the order tables can show that an order is gone.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

-- The table, and then the views that show these columns of all its rows. Such a view gets past row security if the
-- table's owner has made it. Before PostgreSQL 16, a view's text names the table before each column.
-- +goose StatementBegin
CREATE FUNCTION seckill.stored_order_sources("table" regclass, columns name[]) RETURNS regclass[]
LANGUAGE sql STABLE SET search_path = seckill, pg_temp AS $$
    SELECT "table" || ARRAY(
        SELECT DISTINCT v.oid::regclass
        FROM pg_class AS t
        JOIN pg_depend AS d ON d.classid = 'pg_rewrite'::regclass AND d.refclassid = 'pg_class'::regclass AND d.refobjid = t.oid
        JOIN pg_rewrite AS r ON r.oid = d.objid
        JOIN pg_class AS v ON v.oid = r.ev_class AND v.relkind = 'v'
        WHERE t.oid = "table" AND btrim(regexp_replace(pg_get_viewdef(v.oid), '\s*\n\s*', ' ', 'g')) IN (
            SELECT format('SELECT DISTINCT %s FROM %s;', string_agg(prefix || quote_ident(c.name), ', ' ORDER BY c.place), "table")
            FROM unnest(ARRAY['', quote_ident(t.relname) || '.']) AS prefix, unnest(columns) WITH ORDINALITY AS c (name, place)
            GROUP BY prefix))
$$;
-- +goose StatementEnd

-- Who must run what, so that the current role can read these columns of all the table's rows. DISTINCT makes the view
-- read-only: a write through it would bypass row security.
-- +goose StatementBegin
CREATE FUNCTION seckill.stored_order_grants("table" regclass, columns name[], OUT grantor text, OUT statements text)
LANGUAGE sql STABLE SET search_path = seckill, pg_temp AS $$
    SELECT CASE WHEN secured AND t.relforcerowsecurity THEN 'a superuser' ELSE t.relowner::regrole::text END,
           concat_ws(' ',
               CASE WHEN NOT has_schema_privilege(t.relnamespace, 'USAGE')
                    THEN format('GRANT USAGE ON SCHEMA %s TO %I;', t.relnamespace::regnamespace, current_user) END,
               CASE WHEN secured
                    THEN format('CREATE OR REPLACE VIEW %1$s AS SELECT DISTINCT %2$s FROM %3$s; GRANT SELECT ON %1$s TO %4$I;',
                                id_view, list, "table", current_user)
                    ELSE format('GRANT SELECT (%s) ON %s TO %I;', list, "table", current_user) END)
    FROM pg_class AS t, row_security_active(t.oid) AS secured,
         format('%s.%I', t.relnamespace::regnamespace, ('seckill_ids_of_' || t.relname)::name) AS id_view,
         array_to_string(ARRAY(SELECT quote_ident(c) FROM unnest(columns) AS c), ', ') AS list
    WHERE t.oid = "table"
$$;
-- +goose StatementEnd

-- The reservations whose order is or may be in an order table, whatever the view shows. The finding is 'row',
-- 'unreadable' until the grantor has run the statements, or 'unsearchable'. Where "reconciler adopt" has added the
-- reservation column, older orders leave it empty. They are found by their number, unless that column was added too.
-- +goose StatementBegin
CREATE FUNCTION seckill.stored_orders(reservation_ids text[])
RETURNS TABLE (reservation_id text, relation text, finding text, grantor text, statements text)
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET jit = off AS $$
DECLARE
    entry   order_table;
    adopted boolean;
    columns name[];
    older   text[];
    numbers text[];
    source  regclass;
    stored  text[];
BEGIN
    IF cardinality(reservation_ids) = 0 THEN
        RETURN;
    END IF;
    SELECT array_agg(c.reservation_id), array_agg(c.order_id) INTO older, numbers
    FROM reservation_claim AS c WHERE c.reservation_id = ANY (reservation_ids) AND c.reason = 'existing_order';
    FOR entry IN
        SELECT t.* FROM order_table AS t JOIN pg_class AS c ON c.oid = t.relation WHERE NOT fenced_from_above(t.relation) ORDER BY t.relation
    LOOP
        adopted := entry.reservation_column = 'seckill_reservation_id';
        columns := ARRAY[entry.reservation_column] || CASE WHEN adopted THEN ARRAY[entry.order_column] END;
        stored := NULL;
        FOREACH source IN ARRAY stored_order_sources(entry.relation, columns) LOOP
            BEGIN
                EXECUTE format('SELECT ARRAY(SELECT o.%1$I::text COLLATE "C" FROM %2$s AS o WHERE o.%1$I::text = ANY ($1)', entry.reservation_column, source)
                     || CASE WHEN adopted THEN format(
                            ' UNION SELECT c.id FROM unnest($2, $3) AS c (id, number) JOIN %s AS o ON o.%I::text = c.number WHERE o.%I IS NULL)',
                            source, entry.order_column, entry.reservation_column) ELSE ')' END
                INTO stored USING reservation_ids, older, numbers;
                EXIT;
            EXCEPTION WHEN insufficient_privilege THEN -- also raised for row security
                CONTINUE;
            END;
        END LOOP;
        IF stored IS NULL THEN
            RETURN QUERY SELECT id, entry.relation::text, 'unreadable', g.grantor, g.statements
                         FROM stored_order_grants(entry.relation, columns) AS g, unnest(reservation_ids) AS id;
            CONTINUE;
        END IF;
        RETURN QUERY SELECT DISTINCT id, entry.relation::text, 'row', '', '' FROM unnest(stored) AS id;
        IF adopted AND entry.order_column = 'seckill_order_id' THEN
            RETURN QUERY SELECT id, entry.relation::text, 'unsearchable', '', '' FROM unnest(older) AS id WHERE id <> ALL (stored);
        END IF;
    END LOOP;
END $$;
-- +goose StatementEnd
REVOKE EXECUTE ON FUNCTION seckill.stored_order_sources, seckill.stored_order_grants, seckill.stored_orders FROM PUBLIC;

-- A login that was given single privileges in place of a role can still approve.
-- +goose StatementBegin
DO $$
DECLARE
    approver text;
BEGIN
    FOR approver IN
        SELECT unnest(ARRAY['seckill_daemon', 'seckill_operator'])
        UNION
        SELECT a.grantee::regrole::text FROM pg_proc AS p CROSS JOIN aclexplode(p.proacl) AS a
        WHERE p.oid IN ('seckill.fence_reservations'::regproc, 'seckill.fence_missing_orders'::regproc) AND a.grantee <> 0
    LOOP
        EXECUTE 'GRANT EXECUTE ON FUNCTION seckill.stored_orders TO ' || approver;
    END LOOP;
END $$;
-- +goose StatementEnd

-- Turns the ORDER claims whose order is gone into FENCED, and returns their ids. It skips a claim that an open
-- transaction holds, and raises SK014 if an order table has or may have an order that the view lacks. The claims are
-- locked before either is read, so an order that was inserted again is seen. The caller checks the restock before it commits.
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

-- +goose Down
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.fence_missing_orders(reservation_ids text[], reason text, scope text) RETURNS SETOF text
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off AS $$
DECLARE
    locked  text[];
    missing text[];
BEGIN
    PERFORM FROM fence_reservations('{}', reason, NULL); -- for its checks of the server and the order trigger
    locked := ARRAY(SELECT c.reservation_id FROM reservation_claim AS c
                    WHERE c.reservation_id = ANY (reservation_ids) AND c.outcome = 'ORDER' FOR UPDATE SKIP LOCKED);
    missing := ARRAY(SELECT unnest(locked) COLLATE "C"
                     EXCEPT SELECT e.reservation_id COLLATE "C" FROM order_evidence AS e WHERE e.reservation_id = ANY (locked));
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
DROP FUNCTION seckill.stored_orders, seckill.stored_order_grants, seckill.stored_order_sources;
