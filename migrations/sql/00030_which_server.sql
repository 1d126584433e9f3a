-- Which PostgreSQL decides, also where WAL functions are refused (protocol §1).

-- +goose Up

-- The mark that was drawn when a person last named this database as the one that
-- counts. Redis has it too, and a copy that was made before does not. At most one row.
CREATE TABLE seckill.server_designation (
    only_row    boolean PRIMARY KEY DEFAULT true CHECK (only_row),
    designation text NOT NULL CHECK (designation ~ '^[a-z0-9]+$')
);
GRANT SELECT ON seckill.server_designation TO seckill_daemon;
GRANT SELECT, INSERT, UPDATE ON seckill.server_designation TO seckill_operator;

-- The timeline that is being written and the flushed position, or 0, 0 and the
-- server's reason for refusing them. SECURITY DEFINER, so that all logins get the
-- same answer.
-- +goose StatementBegin
CREATE FUNCTION seckill.wal_state(OUT timeline bigint, OUT flushed bigint, OUT refusal text)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    IF pg_is_in_recovery() THEN
        RAISE EXCEPTION 'this server is in recovery: it writes no WAL' USING ERRCODE = 'SK011';
    END IF;
    timeline := ('x' || substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8))::bit(32)::bigint;
    flushed := pg_current_wal_flush_lsn() - '0/0'::pg_lsn;
    refusal := '';
EXCEPTION WHEN object_not_in_prerequisite_state OR feature_not_supported OR insufficient_privilege OR undefined_function THEN
    timeline := 0;
    flushed := 0;
    refusal := SQLERRM;
END $$;
-- +goose StatementEnd
REVOKE EXECUTE ON FUNCTION seckill.wal_state() FROM PUBLIC;
GRANT EXECUTE ON FUNCTION seckill.wal_state() TO seckill_daemon, seckill_operator;

-- A daemon of the first release would end this halt by fencing again, and go on
-- releasing. Deferred, so that "task resolve" still gives its own refusal.
-- +goose StatementBegin
CREATE FUNCTION seckill.guard_other_server() RETURNS trigger
LANGUAGE plpgsql SET search_path = seckill, pg_temp AS $$
BEGIN
    IF current_setting('seckill.designating', true) IS DISTINCT FROM 'on' THEN
        RAISE EXCEPTION 'Redis has named another PostgreSQL, so orders may be missing here and releases stay halted: '
                        'correct postgres.url, or see "reconciler postgres designate --help" of the current release'
            USING ERRCODE = 'restrict_violation';
    END IF;
    RETURN NULL;
END $$;
-- +goose StatementEnd
REVOKE EXECUTE ON FUNCTION seckill.guard_other_server() FROM PUBLIC;
CREATE CONSTRAINT TRIGGER guard_other_server AFTER UPDATE OF state ON seckill.manual_task INITIALLY DEFERRED FOR EACH ROW
    WHEN (OLD.kind = 'postgres_changed' AND OLD.cause = 'other_server' AND NEW.state IN ('resolved', 'rejected'))
    EXECUTE FUNCTION seckill.guard_other_server();

-- +goose Down
DROP TRIGGER guard_other_server ON seckill.manual_task;
DROP FUNCTION seckill.guard_other_server();
DROP FUNCTION seckill.wal_state();
DROP TABLE seckill.server_designation;
