-- An incident keeps the title with its worst figures, also when another leader continues it.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

ALTER TABLE seckill.incident ADD COLUMN extent bigint NOT NULL DEFAULT 0; -- the buyers, units or sales that its title counts

-- +goose Down
ALTER TABLE seckill.incident DROP COLUMN extent;
