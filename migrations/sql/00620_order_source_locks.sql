-- Reading a view's text locks the view and all its tables, so the search for hidden orders must not read unrelated views.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

-- The table and, unless the current role can read it, the views that show these columns of all its rows. Such a view
-- gets past row security if the table's owner has made it. pg_get_viewdef locks a view and its tables, so the catalog
-- first rules out the views that read anything else. Before PostgreSQL 16, a view's text names the table before each column.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.stored_order_sources("table" regclass, columns name[]) RETURNS regclass[]
LANGUAGE plpgsql STABLE SET search_path = seckill, pg_temp AS $$
DECLARE
    numbers    CONSTANT smallint[] := ARRAY(SELECT attnum FROM pg_attribute WHERE attrelid = "table" AND attname = ANY (columns));
    candidates regclass[];
BEGIN
    IF has_schema_privilege((SELECT relnamespace FROM pg_class WHERE oid = "table"), 'USAGE') AND NOT row_security_active("table")
       AND (SELECT bool_and(has_column_privilege("table", number, 'SELECT')) FROM unnest(numbers) AS number) THEN
        RETURN ARRAY["table"];
    END IF;

    candidates := ARRAY(
        SELECT DISTINCT v.oid::regclass
        FROM pg_depend AS d
        JOIN pg_rewrite AS r ON r.oid = d.objid
        JOIN pg_class AS v ON v.oid = r.ev_class AND v.relkind = 'v'
        WHERE d.classid = 'pg_rewrite'::regclass AND d.refclassid = 'pg_class'::regclass AND d.refobjid = "table"
          AND has_any_column_privilege(v.oid, 'SELECT')
          AND ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = v.oid AND attnum > 0 ORDER BY attnum) = columns
          AND NOT EXISTS (
              SELECT FROM pg_depend AS other
              WHERE (other.classid, other.objid, other.refclassid) = (d.classid, d.objid, d.refclassid) AND other.refobjid <> v.oid
                AND (other.refobjid <> "table" OR other.refobjsubid <> ALL (numbers))));

    RETURN "table" || ARRAY(
        SELECT candidate FROM unnest(candidates) AS candidate
        WHERE btrim(regexp_replace(pg_get_viewdef(candidate), '\s*\n\s*', ' ', 'g')) IN (
            SELECT format('SELECT DISTINCT %s FROM %s;', string_agg(prefix || quote_ident(c.name), ', ' ORDER BY c.place), "table")
            FROM pg_class AS t, unnest(ARRAY['', quote_ident(t.relname) || '.']) AS prefix, unnest(columns) WITH ORDINALITY AS c (name, place)
            WHERE t.oid = "table"
            GROUP BY prefix));
END $$;
-- +goose StatementEnd

-- +goose Down
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.stored_order_sources("table" regclass, columns name[]) RETURNS regclass[]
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
