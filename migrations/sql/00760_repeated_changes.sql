-- A change that is sent again is recognized: a creation by its times as they were typed, a form by its first answer.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.11.0';

ALTER TABLE seckill.scope_allocation ADD COLUMN typed_times text; -- NULL if a roll, an import or an older release made the version

CREATE TABLE seckill.form_answer (
    form    text PRIMARY KEY, -- a hash of the form as it was sent
    sent_at timestamptz NOT NULL DEFAULT clock_timestamp(),
    answer  bytea -- NULL while the change is being made
);
GRANT SELECT, INSERT, UPDATE, DELETE ON seckill.form_answer TO seckill_daemon;
GRANT SELECT ON seckill.form_answer TO seckill_operator;

-- +goose Down
DROP TABLE seckill.form_answer;
ALTER TABLE seckill.scope_allocation DROP COLUMN typed_times;
