-- Whoever finishes an interrupted roll needs the times and buckets that it was started with.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope_allocation');
ALTER TABLE seckill.scope_allocation ADD COLUMN roll_flags text; -- of `scope roll`, until the units have moved

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope_allocation');
ALTER TABLE seckill.scope_allocation DROP COLUMN roll_flags;
