-- returns.max_return is counted from the audit trail.

-- +goose Up

-- From here on, a step first locks the tables that it changes. A running daemon queues behind
-- our wait, so that is short and repeated. We wait only for the first table: the daemon takes
-- tables in any order, and waiting while we hold one could deadlock.
-- +goose StatementBegin
CREATE FUNCTION seckill.lock_for_migration(lock_mode text, VARIADIC tables regclass[]) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER SET search_path = seckill, pg_temp SET lock_timeout = '400ms' AS $$
DECLARE
    names text := array_to_string(tables, ', ');
BEGIN
    FOR attempt IN 1..20 LOOP
        BEGIN
            EXECUTE format('LOCK TABLE %s IN %s MODE', tables[1], lock_mode);
            EXECUTE format('LOCK TABLE %s IN %s MODE NOWAIT', names, lock_mode);
            RETURN;
        EXCEPTION WHEN lock_not_available THEN
            PERFORM pg_sleep(0.05 * attempt);
        END;
    END LOOP;
    RAISE lock_not_available USING MESSAGE = format(
        'a backup, a vacuum or a long transaction is using %s; this step changed nothing: migrate again when that has ended', names);
END $$;
-- +goose StatementEnd
REVOKE EXECUTE ON FUNCTION seckill.lock_for_migration FROM PUBLIC;

SELECT seckill.lock_for_migration('SHARE', 'seckill.audit_log');
CREATE INDEX audit_log_returns ON seckill.audit_log (scope, at) WHERE action = 'return';

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.audit_log');
DROP INDEX seckill.audit_log_returns;
DROP FUNCTION seckill.lock_for_migration;
