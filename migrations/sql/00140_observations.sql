-- What the working daemon has last seen, for `status` and the consoles of the standbys.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

-- One row for each subject, written over each time. Nothing is decided from it.
CREATE TABLE seckill.observation (
    subject text PRIMARY KEY,
    seen_at timestamptz NOT NULL,
    value   jsonb NOT NULL
);
GRANT SELECT, INSERT, UPDATE ON seckill.observation TO seckill_daemon, seckill_operator; -- an operator may run a job by hand

-- +goose Down
DROP TABLE seckill.observation;
