-- The console and the sale report show the audit entries of one command as one. Older releases leave the column empty.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.audit_log');
ALTER TABLE seckill.audit_log ADD COLUMN command_id text;

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.audit_log');
ALTER TABLE seckill.audit_log DROP COLUMN command_id;
