-- A timeline reads the audit entries of one activity. Those of the whole installation are indexed under ''.

-- +goose NO TRANSACTION
-- +goose Up
SET seckill.oldest_program = '0.3.0';
SET lock_timeout = 0;
-- An interrupted build leaves an invalid index.
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_activity;
CREATE INDEX CONCURRENTLY audit_log_activity ON seckill.audit_log (left(split_part(coalesce(nullif(scope, ''), subject), ':', 2), 128), at);
SET lock_timeout = '400ms';

-- +goose Down
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_activity;
