-- The registry is never purged. These indexes let the daemon find the scopes of
-- today without reading those of past sales.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

SELECT seckill.lock_for_migration('SHARE', 'seckill.scope', 'seckill.scope_allocation');
CREATE INDEX scope_retention ON seckill.scope (retention_until);
CREATE INDEX scope_held ON seckill.scope (held_at) WHERE held_at IS NOT NULL;
CREATE INDEX scope_supplied ON seckill.scope (retention_until) WHERE added > 0 OR withdrawn > 0;
-- The condition is always true. It keeps the planner from looking up one SKU here, among all those of its activity.
CREATE INDEX scope_allocation_newest ON seckill.scope_allocation (activity_id, activity_version) WHERE total >= 0;

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope', 'seckill.scope_allocation');
DROP INDEX seckill.scope_retention, seckill.scope_held, seckill.scope_supplied, seckill.scope_allocation_newest;
