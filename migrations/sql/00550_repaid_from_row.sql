-- A repayment records whether the shop has taken its units out of the version's row. Later, a delivery would hide that.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope_allocation');
-- repaid_from_row: units that this version gave back to rolled ones, and that the shop's row is known not to have.
ALTER TABLE seckill.scope_allocation ADD COLUMN repaid_from_row bigint NOT NULL DEFAULT 0;

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope_allocation');
ALTER TABLE seckill.scope_allocation DROP COLUMN repaid_from_row;
