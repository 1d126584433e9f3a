-- A lookup by user finds here the orders of a version that Redis lacks. A shop's own index by user is usually partial,
-- and the view hides its condition. CONCURRENTLY, because every order writes a claim and must not wait for this step.
--
-- The predicate avoids outcome = 'ORDER', and so does the lookup: without statistics, the planner could otherwise
-- read all of reservation_claim_ordered.

-- +goose NO TRANSACTION
-- +goose Up
SET seckill.oldest_program = '0.3.0';
SET lock_timeout = 0;
-- A build that was interrupted leaves an index that nothing can use.
DROP INDEX CONCURRENTLY IF EXISTS seckill.reservation_claim_by_user;
CREATE INDEX CONCURRENTLY reservation_claim_by_user ON seckill.reservation_claim (user_id COLLATE "C")
    WHERE outcome NOT IN ('FENCED', 'REJECTED') AND user_id COLLATE "C" <> '';
SET lock_timeout = '400ms';

-- +goose Down
SET lock_timeout = 0;
DROP INDEX CONCURRENTLY IF EXISTS seckill.reservation_claim_by_user;
SET lock_timeout = '400ms';
