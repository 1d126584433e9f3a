-- An idle shop's tables stop growing: a sample is written only when it differs,
-- and the daemon deletes its own routine reports.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

-- When the daemon took samples. A version without a sample of that time had the
-- numbers of its last one. Between two distant rounds nothing is known.
CREATE TABLE seckill.sample_round (
    at timestamptz PRIMARY KEY DEFAULT clock_timestamp()
);
GRANT SELECT ON seckill.sample_round TO seckill_daemon, seckill_operator;
GRANT INSERT, DELETE ON seckill.sample_round TO seckill_daemon;

-- A scheduled quick comparison. Those of earlier releases are not marked, so only purge deletes them.
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.reconcile_run');
ALTER TABLE seckill.reconcile_run ADD COLUMN routine boolean NOT NULL DEFAULT false;
CREATE INDEX reconcile_run_routine ON seckill.reconcile_run (started_at) WHERE routine AND verdict = 'consistent';

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.reconcile_run');
ALTER TABLE seckill.reconcile_run DROP COLUMN routine;
DROP TABLE seckill.sample_round;
