-- The key of the hash that stands for a user, unless the settings give one.

-- +goose Up

-- The first program that needs the key draws it. A row made here would collide with
-- the one that logical replication copies.
CREATE TABLE seckill.user_hash_key (
    only_row boolean PRIMARY KEY DEFAULT true CHECK (only_row),
    key      text NOT NULL CHECK (key <> '')
);

-- Whoever has the key can find the user behind a hash. So take back what the
-- database's default privileges have granted.
-- +goose StatementBegin
DO $$
DECLARE
    reader regrole;
BEGIN
    FOR reader IN SELECT DISTINCT a.grantee FROM pg_class AS c, aclexplode(c.relacl) AS a
                  WHERE c.oid = 'seckill.user_hash_key'::regclass AND a.grantee NOT IN (0, c.relowner) LOOP
        EXECUTE format('REVOKE ALL ON seckill.user_hash_key FROM %s', reader);
    END LOOP;
END $$;
-- +goose StatementEnd
REVOKE ALL ON seckill.user_hash_key FROM PUBLIC;
GRANT SELECT, INSERT ON seckill.user_hash_key TO seckill_daemon, seckill_operator;

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.user_hash_key');
DROP TABLE seckill.user_hash_key;
