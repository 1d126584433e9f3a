-- A session of the console is a signed cookie, which every instance takes. A sign-out is noted
-- here, so that no instance takes a copy of that cookie afterwards.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

-- A later sign-out deletes the rows of sessions that have run out.
CREATE TABLE seckill.ended_session (
    id         text PRIMARY KEY,
    expires_at timestamptz NOT NULL
);
GRANT SELECT ON seckill.ended_session TO seckill_daemon, seckill_operator;
GRANT INSERT, DELETE ON seckill.ended_session TO seckill_daemon;

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.ended_session');
DROP TABLE seckill.ended_session;
