-- `scope resume` and the status summary read who paused a bucket from the audit trail, however long ago that was.

-- +goose NO TRANSACTION
-- +goose Up
SET seckill.oldest_program = '0.3.0';
SET lock_timeout = 0;
-- An interrupted build leaves an invalid index.
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_states;
CREATE INDEX CONCURRENTLY audit_log_states ON seckill.audit_log (scope, id) WHERE action = 'scope_state';
SET lock_timeout = '400ms';

-- +goose Down
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_states;
