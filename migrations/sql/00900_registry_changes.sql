-- Logs which SKUs of the registry have changed, so that a process keeps its copy current without reading every bucket.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.13.0';

SELECT seckill.lock_for_migration('SHARE ROW EXCLUSIVE', 'seckill.scope_allocation', 'seckill.scope');

CREATE TABLE seckill.registry_change (
    token       bigint PRIMARY KEY,
    activity_id text,
    sku_id      text,
    noted_at    timestamptz NOT NULL DEFAULT clock_timestamp()
);
COMMENT ON TABLE seckill.registry_change IS 'One row for each transaction and SKU that it changed in the registry. The XOR of all tokens is the registry''s revision.';
COMMENT ON COLUMN seckill.registry_change.activity_id IS 'NULL in the row that stands for all older ones.';

GRANT SELECT, INSERT, DELETE ON seckill.registry_change TO seckill_daemon, seckill_operator;

-- A login with privileges of its own reads the log if it reads the registry, and shortens the log if it changes the registry.
-- +goose StatementBegin
DO $$
DECLARE
    grantee    text;
    privileges text;
BEGIN
    FOR grantee, privileges IN
        SELECT DISTINCT CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END,
                        CASE a.privilege_type WHEN 'SELECT' THEN 'SELECT' ELSE 'INSERT, DELETE' END
        FROM (SELECT relacl FROM pg_class WHERE oid = 'seckill.scope'::regclass
              UNION ALL SELECT attacl FROM pg_attribute WHERE attrelid = 'seckill.scope'::regclass) AS rights (acl)
        CROSS JOIN aclexplode(acl) AS a
        WHERE a.privilege_type IN ('SELECT', 'UPDATE')
    LOOP
        EXECUTE format('GRANT %s ON seckill.registry_change TO %s', privileges, grantee);
    END LOOP;
END $$;
-- +goose StatementEnd

-- A token commits, is replicated and is lost together with its change. No other transaction has the same token, so none waits
-- for it. The time is part of the token, because a restored or promoted server uses transaction ids again.
-- +goose StatementBegin
CREATE FUNCTION seckill.note_registry_change() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp AS $$
BEGIN
    INSERT INTO registry_change (token, activity_id, sku_id)
    SELECT hashtextextended(concat_ws(':', pg_current_xact_id(), extract(epoch FROM now()), c.activity_id, c.sku_id), 0), c.activity_id, c.sku_id
    FROM (VALUES (OLD.activity_id, OLD.sku_id), (NEW.activity_id, NEW.sku_id)) AS c (activity_id, sku_id)
    WHERE c.activity_id IS NOT NULL
    ON CONFLICT DO NOTHING;

    RETURN NULL;
END $$;
-- +goose StatementEnd

-- Logical replication fires only row triggers, and only those that are enabled for replicas.
CREATE TRIGGER note_change AFTER INSERT OR UPDATE OR DELETE ON seckill.scope FOR EACH ROW EXECUTE FUNCTION seckill.note_registry_change();
CREATE TRIGGER note_change AFTER INSERT OR UPDATE OR DELETE ON seckill.scope_allocation FOR EACH ROW EXECUTE FUNCTION seckill.note_registry_change();
ALTER TABLE seckill.scope ENABLE ALWAYS TRIGGER note_change;
ALTER TABLE seckill.scope_allocation ENABLE ALWAYS TRIGGER note_change;

REVOKE EXECUTE ON FUNCTION seckill.note_registry_change FROM PUBLIC;

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope_allocation', 'seckill.scope');

DROP FUNCTION seckill.note_registry_change CASCADE;
DROP TABLE seckill.registry_change;
