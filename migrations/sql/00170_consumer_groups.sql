-- What a broker forgets or never tells of a consumer group, and what a server said when it refused the daemon.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

CREATE TABLE seckill.consumer_group (
    topic    text NOT NULL,
    name     text NOT NULL,
    -- What showed that the group uses POP. A broker loses most such signs when it restarts.
    pop_sign text NOT NULL DEFAULT '',
    -- Its offsets at a bounded number of moments, from which the waits after a probe count.
    progress jsonb,
    PRIMARY KEY (topic, name)
);
GRANT SELECT, INSERT, UPDATE ON seckill.consumer_group TO seckill_daemon, seckill_operator;

-- The words of the last report. They are no part of the cause, which programs compare.
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.manual_task');
ALTER TABLE seckill.manual_task ADD COLUMN detail text NOT NULL DEFAULT '';

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.manual_task');
ALTER TABLE seckill.manual_task DROP COLUMN detail;
DROP TABLE seckill.consumer_group;
