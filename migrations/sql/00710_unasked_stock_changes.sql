-- What the daemon must remember of the stock changes that it makes, and of the limit that it waives, without an operator.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope_allocation');
-- written_off: followed units that the daemon took from cancelled orders, and may put back.
-- taken_unasked: withheld and followed units that no operator has confirmed.
ALTER TABLE seckill.scope_allocation ADD COLUMN written_off bigint NOT NULL DEFAULT 0, ADD COLUMN taken_unasked bigint NOT NULL DEFAULT 0;

-- A version's active orders plus its row's free units, or minus its counter, from before the cancellations that now wait.
CREATE TABLE seckill.stock_tally (
    activity_id      text NOT NULL,
    sku_id           text NOT NULL,
    activity_version bigint NOT NULL,
    units            bigint NOT NULL,
    free_only        boolean NOT NULL,
    PRIMARY KEY (activity_id, sku_id, activity_version)
);
GRANT SELECT, INSERT, UPDATE ON seckill.stock_tally TO seckill_daemon, seckill_operator;

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope_allocation');
DROP TABLE seckill.stock_tally;
ALTER TABLE seckill.scope_allocation DROP COLUMN written_off, DROP COLUMN taken_unasked;
