-- A rush can begin and end between two samples.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.version_sample');
-- The version's undecided reservations when the shop had most since the previous sample. NULL: as many as now.
ALTER TABLE seckill.version_sample ADD COLUMN undecided_at_peak bigint;

-- +goose Down
ALTER TABLE seckill.version_sample DROP COLUMN undecided_at_peak;
