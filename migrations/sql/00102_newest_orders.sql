-- The newest orders name the sales that nobody has registered. The shop's own table may have no index by time.
-- CONCURRENTLY, because every order writes a claim and must not wait for this step.

-- +goose NO TRANSACTION
-- +goose Up
SET seckill.oldest_program = '0.3.0';
-- A build that was interrupted leaves an index that nothing can use.
DROP INDEX CONCURRENTLY IF EXISTS seckill.reservation_claim_ordered;
CREATE INDEX CONCURRENTLY reservation_claim_ordered ON seckill.reservation_claim (claimed_at) WHERE outcome = 'ORDER';

-- +goose Down
DROP INDEX CONCURRENTLY IF EXISTS seckill.reservation_claim_ordered;
