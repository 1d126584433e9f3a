-- What the controls remember: where a version's order messages were found, and which controls a person has overruled.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope_allocation', 'seckill.manual_task');
ALTER TABLE seckill.scope_allocation ADD COLUMN messages_seen_on text; -- the topic and the key's template
CREATE INDEX manual_task_controls ON seckill.manual_task (scope) WHERE kind = 'control_failed';

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope_allocation', 'seckill.manual_task');
DROP INDEX seckill.manual_task_controls;
ALTER TABLE seckill.scope_allocation DROP COLUMN messages_seen_on;
