-- A version's start and end can be moved in place.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope');

-- Set once `scope reschedule` has written the times. Other times in Redis may then be a failover's doing.
ALTER TABLE seckill.scope ADD COLUMN rescheduled boolean NOT NULL DEFAULT false;

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope');
ALTER TABLE seckill.scope DROP COLUMN rescheduled;
