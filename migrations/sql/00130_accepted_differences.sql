-- Differences between Redis and PostgreSQL that a person has accepted (docs/operate/tasks.md).

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

CREATE TABLE seckill.accepted_difference (
    -- A reservation, a request, or the scope's tag.
    subject           text COLLATE "C" NOT NULL,
    check_id          text NOT NULL,
    activity_id       text NOT NULL,
    sku_id            text NOT NULL,
    activity_version  bigint NOT NULL,
    bucket_id         bigint NOT NULL,
    -- What was accepted. The row counts only while a comparison finds the same.
    facts             text NOT NULL,
    redis_status      text NOT NULL,
    -- The SKU that an edited order names now. Otherwise they repeat activity_id and sku_id.
    order_activity_id text NOT NULL,
    order_sku_id      text NOT NULL,
    message           text NOT NULL,
    accepted_by       text NOT NULL,
    reason            text NOT NULL,
    accepted_at       timestamptz NOT NULL DEFAULT clock_timestamp(),
    PRIMARY KEY (subject, check_id, activity_id, sku_id, activity_version, bucket_id)
);
-- A reservation has one home, so its order has one accepted edit.
CREATE UNIQUE INDEX accepted_difference_edit ON seckill.accepted_difference (subject) WHERE check_id = 'order_scope_mismatch';

GRANT SELECT, INSERT, DELETE ON seckill.accepted_difference TO seckill_daemon, seckill_operator;
-- Every comparison reads it, also that of a login which was given only the tables of an earlier release.
-- Reading still needs USAGE on the schema, and no row names a buyer.
GRANT SELECT ON seckill.accepted_difference TO PUBLIC;

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.accepted_difference');
DROP TABLE seckill.accepted_difference;
