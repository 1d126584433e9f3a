-- A roll records whether its two versions share a row of the shop's stock table. Later, the numbers cannot tell.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope_allocation');
-- closed_total, closed_sold: the row of seckill.stock_evidence when a roll closed this version.
-- stock_layout: that of the roll from this version to its successor; NULL means unknown.
ALTER TABLE seckill.scope_allocation
    ADD COLUMN closed_total bigint,
    ADD COLUMN closed_sold bigint,
    ADD COLUMN stock_layout text CHECK (stock_layout IN ('shared', 'separate'));

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope_allocation');
ALTER TABLE seckill.scope_allocation DROP COLUMN closed_total, DROP COLUMN closed_sold, DROP COLUMN stock_layout;
