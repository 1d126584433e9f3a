-- An account reads one sale's refusals and decisions, however many other sales there were.
-- CONCURRENTLY, because every order writes a claim and must not wait for this step.

-- +goose NO TRANSACTION
-- +goose Up
SET seckill.oldest_program = '0.3.0';
SET lock_timeout = 0;
-- A build that was interrupted leaves an index that nothing can use.
DROP INDEX CONCURRENTLY IF EXISTS seckill.reservation_claim_rejected;
CREATE INDEX CONCURRENTLY reservation_claim_rejected ON seckill.reservation_claim (activity_id, sku_id, activity_version) WHERE outcome = 'REJECTED';
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_decisions;
CREATE INDEX CONCURRENTLY audit_log_decisions ON seckill.audit_log (scope) WHERE action IN ('repair_ended', 'task_resolved', 'task_rejected', 'supply_begun');
SET lock_timeout = '400ms';

-- +goose Down
DROP INDEX CONCURRENTLY IF EXISTS seckill.audit_log_decisions;
DROP INDEX CONCURRENTLY IF EXISTS seckill.reservation_claim_rejected;
