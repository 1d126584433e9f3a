-- The console charts the oldest wait and the units sold. A returned unit was sold too.

-- +goose Up
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.version_sample');
ALTER TABLE seckill.version_sample
    ADD COLUMN oldest_wait_ms bigint, -- NULL in the samples of an older daemon
    ADD COLUMN returned_total bigint NOT NULL DEFAULT 0;

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.version_sample');
ALTER TABLE seckill.version_sample DROP COLUMN oldest_wait_ms, DROP COLUMN returned_total;
