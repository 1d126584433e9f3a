-- The problems that notify operators and have no task, such as outages, for the timeline. Nothing is decided from them.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

CREATE TABLE seckill.incident (
    problem      text NOT NULL,
    activity_id  text NOT NULL, -- empty if it concerns all
    started_at   timestamptz NOT NULL,
    seen_at      timestamptz NOT NULL, -- its end, if it has ended
    ended        boolean NOT NULL,
    intermittent boolean NOT NULL,
    title_en     text NOT NULL,
    title_zh     text NOT NULL,
    PRIMARY KEY (problem, activity_id, started_at)
);
GRANT SELECT, INSERT, UPDATE, DELETE ON seckill.incident TO seckill_daemon;
GRANT SELECT ON seckill.incident TO seckill_operator;

-- +goose Down
DROP TABLE seckill.incident;
