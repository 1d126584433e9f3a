-- After a data loss, repairs and sale reports look up these rare entries in the audit trail.

-- +goose NO TRANSACTION
-- +goose Up
SET seckill.oldest_program = '0.3.0';
SET lock_timeout = 0;
-- An interrupted build leaves an invalid index.
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_times;
CREATE INDEX CONCURRENTLY audit_log_times ON seckill.audit_log (subject, at) WHERE action = 'version_times';
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_served;
CREATE INDEX CONCURRENTLY audit_log_served ON seckill.audit_log (scope) WHERE action = 'order_got_unit';
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_recreated;
CREATE INDEX CONCURRENTLY audit_log_recreated ON seckill.audit_log (scope, at)
    WHERE action = 'repair_started' AND detail ->> 'kind' = 'order_created_without_order' AND detail ->> 'action' = 'resend';
SET lock_timeout = '400ms';

-- +goose Down
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_times;
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_served;
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_recreated;
