-- A scope that the shop's own tool made follows that tool.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope');

-- owner_state is the state as it was last taken from the tool. It differs from state, or is NULL, once one of our
-- own commands has set that: a change in Redis may then be a failover.
ALTER TABLE seckill.scope ADD COLUMN imported boolean NOT NULL DEFAULT false, ADD COLUMN owner_state text;

-- An import confirms a scope in the statement that registers it, and a creation only in a later transaction.
UPDATE seckill.scope SET imported = true,
    owner_state = CASE WHEN format('a:%s:s:%s:v:%s:b:%s', activity_id, sku_id, activity_version, bucket_id)
                            NOT IN (SELECT scope FROM seckill.audit_log WHERE action = 'scope_state') THEN state END
WHERE confirmed_at <= created_at;

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope');
ALTER TABLE seckill.scope DROP COLUMN imported, DROP COLUMN owner_state;
