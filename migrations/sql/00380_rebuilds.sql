-- A bucket that is being rebuilt has its keys again, but must not sell before its orders are restored.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope');
-- NULL unless a rebuild is unfinished. Then it lists the bucket's transfers that had moved units when the rebuild started.
ALTER TABLE seckill.scope ADD COLUMN rebuild_transfers text[];
CREATE INDEX scope_rebuilding ON seckill.scope (activity_id) WHERE rebuild_transfers IS NOT NULL;

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope');
ALTER TABLE seckill.scope DROP COLUMN rebuild_transfers;
