-- The audit trail's filter by name ignores letter case.

-- +goose NO TRANSACTION
-- +goose Up
SET seckill.oldest_program = '0.13.0';
SET lock_timeout = 0;
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_by_actor;
CREATE INDEX CONCURRENTLY audit_log_by_actor ON seckill.audit_log (hashtext(lower(actor)), (id + 0));
ANALYZE seckill.audit_log;
SET lock_timeout = '400ms';

-- +goose Down
SET lock_timeout = 0;
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_by_actor;
CREATE INDEX CONCURRENTLY audit_log_by_actor ON seckill.audit_log (hashtext(actor), (id + 0));
SET lock_timeout = '400ms';
