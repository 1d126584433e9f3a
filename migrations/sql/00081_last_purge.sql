-- A metric shows what the last purge had to keep. The audit trail is never deleted, so finding
-- that entry must not read all of it.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';
SELECT seckill.lock_for_migration('SHARE', 'seckill.audit_log');
CREATE INDEX audit_log_purges ON seckill.audit_log (id) WHERE action = 'purge_ended';

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.audit_log');
DROP INDEX seckill.audit_log_purges;
