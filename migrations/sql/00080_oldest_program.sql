-- Each step names the oldest program that may run on it, so that a program can judge steps
-- that it does not know. The step sets seckill.oldest_program, and the row that records the
-- step takes the value from there, in the same transaction.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.schema_version');
-- In two statements, so that the earlier steps name none.
ALTER TABLE seckill.schema_version ADD COLUMN oldest_program text;
ALTER TABLE seckill.schema_version
    ALTER COLUMN oldest_program SET DEFAULT nullif(current_setting('seckill.oldest_program', true), '');

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.schema_version');
ALTER TABLE seckill.schema_version DROP COLUMN oldest_program;
