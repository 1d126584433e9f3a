-- A roll records the units that the shop has put in neither version's row. Later, a delivery would hide that.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope_allocation');
-- left_out: by how much the sum of the shop's totals fell while this version was rolled.
ALTER TABLE seckill.scope_allocation ADD COLUMN left_out bigint NOT NULL DEFAULT 0;

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope_allocation');
ALTER TABLE seckill.scope_allocation DROP COLUMN left_out;
