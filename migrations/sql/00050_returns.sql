-- returns.max_return is counted from the audit trail.

-- +goose Up
CREATE INDEX audit_log_returns ON seckill.audit_log (scope, at) WHERE action = 'return';

-- +goose Down
DROP INDEX seckill.audit_log_returns;
