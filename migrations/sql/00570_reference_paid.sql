-- The reference shop's view tells which orders are paid. This is no step of reference/, because an older release
-- refuses "migrate up --with-reference" if that set has a step that it does not know.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

-- Which of our views is in force, by its words: 'none', 'reference' or 'reference with paid'. NULL for any other.
-- Before PostgreSQL 16, a view's text names the table before each column.
-- +goose StatementBegin
CREATE FUNCTION seckill.shipped_words() RETURNS text
LANGUAGE plpgsql STABLE SET search_path = '' SET quote_all_identifiers = off AS $$
DECLARE
    head   CONSTANT text := 'SELECT reservation_id, order_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id, ';
    active CONSTANT text := 'CASE WHEN (status = ANY (ARRAY[''CREATED''::text, ''PAID''::text])) THEN true '
                            'WHEN (status = ''CANCELLED''::text) THEN false ELSE NULL::boolean END AS active, created_at';
    tail   CONSTANT text := ' FROM shop.orders WHERE (reservation_id IS NOT NULL);';
BEGIN
    RETURN CASE btrim(regexp_replace(regexp_replace(pg_get_viewdef(to_regclass('seckill.order_evidence')), '\m(orders|no_evidence)\.', '', 'g'), '\s+', ' ', 'g'))
        WHEN head || 'active, created_at FROM seckill.no_evidence() no_evidence(reservation_id, order_id, request_id, '
                     'activity_id, sku_id, activity_version, bucket_id, user_id, active, created_at);' THEN 'none'
        WHEN head || active || tail THEN 'reference'
        WHEN head || active || ', (status = ''PAID''::text) AS paid' || tail THEN 'reference with paid' END;
END $$;
-- +goose StatementEnd

-- The mark holds the hash of the view's text, which an upgrade of PostgreSQL can change.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.evidence_is_shipped() RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = '' SET quote_all_identifiers = off AS $$
DECLARE
    mark CONSTANT text := substring(obj_description(to_regclass('seckill.order_evidence'), 'pg_class') FROM '^seckill-reconciler shipped view (.+)$');
BEGIN
    IF mark IS NULL THEN
        RETURN false;
    END IF;
    RETURN mark = seckill.evidence_hash() OR seckill.shipped_words() IS NOT NULL;
END $$;
-- +goose StatementEnd

-- Appends the column paid to the reference shop's view, which keeps its readers and the views built on it.
-- An adopter's view stays as it is, and so does one that belongs to another role.
-- +goose StatementBegin
CREATE FUNCTION seckill.ship_paid_column() RETURNS void
LANGUAGE plpgsql VOLATILE SET search_path = seckill, pg_temp AS $$
BEGIN
    -- Reading a view's text locks its tables, so first ask the catalog whether this can be the reference shop's view.
    PERFORM FROM pg_rewrite AS r JOIN pg_depend AS d ON d.classid = 'pg_rewrite'::regclass AND d.objid = r.oid
        JOIN pg_class AS t ON d.refclassid = 'pg_class'::regclass AND t.oid = d.refobjid
    WHERE r.ev_class = to_regclass('seckill.order_evidence') AND t.relname = 'orders' AND t.relnamespace = to_regnamespace('shop');
    IF NOT FOUND THEN
        RETURN;
    END IF;
    IF NOT evidence_is_shipped() OR shipped_words() IS DISTINCT FROM 'reference' THEN
        RETURN;
    END IF;
    CREATE OR REPLACE VIEW seckill.order_evidence AS
        SELECT reservation_id, order_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id,
               CASE WHEN status IN ('CREATED', 'PAID') THEN true WHEN status = 'CANCELLED' THEN false END AS active,
               created_at, status = 'PAID' AS paid
        FROM shop.orders
        WHERE reservation_id IS NOT NULL;
    EXECUTE format('COMMENT ON VIEW seckill.order_evidence IS %L', 'seckill-reconciler shipped view ' || evidence_hash());
EXCEPTION WHEN insufficient_privilege THEN
    RAISE NOTICE 'seckill.order_evidence gets no column paid: %', SQLERRM;
END $$;
-- +goose StatementEnd
REVOKE EXECUTE ON FUNCTION seckill.ship_paid_column FROM PUBLIC;

-- Installs a view of ours, unless the one in force is an adopter's. Replies whether it did.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.ship_evidence(definition text) RETURNS boolean
LANGUAGE plpgsql VOLATILE SET search_path = seckill, pg_temp AS $$
BEGIN
    IF to_regclass('seckill.order_evidence') IS NOT NULL THEN
        IF NOT evidence_is_shipped() THEN
            RAISE NOTICE 'seckill.order_evidence is not the shipped view and is left as it is';
            RETURN false;
        END IF;
        DROP VIEW seckill.order_evidence;
    END IF;
    EXECUTE 'CREATE VIEW seckill.order_evidence AS ' || definition;
    EXECUTE format('COMMENT ON VIEW seckill.order_evidence IS %L', 'seckill-reconciler shipped view ' || evidence_hash());
    GRANT SELECT ON seckill.order_evidence TO seckill_daemon, seckill_operator;
    PERFORM ship_paid_column();
    RETURN true;
END $$;
-- +goose StatementEnd

SELECT seckill.ship_paid_column();

-- +goose Down
-- +goose StatementBegin
DO $do$
BEGIN
    IF seckill.evidence_is_shipped() AND seckill.shipped_words() = 'reference with paid' THEN
        PERFORM seckill.replace_evidence($$
            SELECT reservation_id, order_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id,
                   CASE WHEN status IN ('CREATED', 'PAID') THEN true WHEN status = 'CANCELLED' THEN false END AS active,
                   created_at
            FROM shop.orders
            WHERE reservation_id IS NOT NULL$$, NULL);
        EXECUTE format('COMMENT ON VIEW seckill.order_evidence IS %L', 'seckill-reconciler shipped view ' || seckill.evidence_hash());
    END IF;
END $do$;
-- +goose StatementEnd
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.ship_evidence(definition text) RETURNS boolean
LANGUAGE plpgsql VOLATILE SET search_path = seckill, pg_temp AS $$
BEGIN
    IF to_regclass('seckill.order_evidence') IS NOT NULL THEN
        IF NOT evidence_is_shipped() THEN
            RAISE NOTICE 'seckill.order_evidence is not the shipped view and is left as it is';
            RETURN false;
        END IF;
        DROP VIEW seckill.order_evidence;
    END IF;
    EXECUTE 'CREATE VIEW seckill.order_evidence AS ' || definition;
    EXECUTE format('COMMENT ON VIEW seckill.order_evidence IS %L', 'seckill-reconciler shipped view ' || evidence_hash());
    GRANT SELECT ON seckill.order_evidence TO seckill_daemon, seckill_operator;
    RETURN true;
END $$;
-- +goose StatementEnd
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
DROP FUNCTION seckill.ship_paid_column, seckill.shipped_words;
