-- Each filter of the audit trail finds its newest entries without reading the others.
-- Hashes keep the keys short and cheap to write. With `id + 0`, a query can ask for an order that the primary key lacks.

-- +goose NO TRANSACTION
-- +goose Up
SET seckill.oldest_program = '0.3.0';
SET lock_timeout = 0;
-- An interrupted build leaves an invalid index.
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_by_actor;
CREATE INDEX CONCURRENTLY audit_log_by_actor ON seckill.audit_log (hashtext(actor), (id + 0));
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_by_action;
CREATE INDEX CONCURRENTLY audit_log_by_action ON seckill.audit_log (hashtext(action), (id + 0));
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_by_activity;
CREATE INDEX CONCURRENTLY audit_log_by_activity ON seckill.audit_log (hashtext(split_part(coalesce(nullif(scope, ''), subject), ':', 2)), (id + 0));
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_by_sku;
CREATE INDEX CONCURRENTLY audit_log_by_sku ON seckill.audit_log (hashtext(split_part(coalesce(nullif(scope, ''), subject), ':', 4)), (id + 0));
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_by_hour;
CREATE INDEX CONCURRENTLY audit_log_by_hour ON seckill.audit_log (date_bin('1 hour', at, 'epoch'), id);
-- To choose between two of these indexes, the planner needs the statistics of the new expressions.
ANALYZE seckill.audit_log;
SET lock_timeout = '400ms';

-- +goose Down
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_by_hour;
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_by_sku;
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_by_activity;
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_by_action;
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_by_actor;
