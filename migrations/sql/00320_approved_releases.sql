-- An operator can approve releases before the reservations expire. They are listed one by one, so that --max bounds the
-- approval exactly. An older daemon ignores the table, and halts at its release limit.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

CREATE TABLE seckill.approved_release (
    reservation_id text COLLATE "C" PRIMARY KEY,
    task_id        bigint NOT NULL REFERENCES seckill.manual_task ON DELETE CASCADE,
    cutoff_ms      bigint NOT NULL -- Redis time; the approval does not cover a later send
);
CREATE INDEX approved_release_task ON seckill.approved_release (task_id);
GRANT SELECT, INSERT, UPDATE ON seckill.approved_release TO seckill_daemon, seckill_operator;
-- Logins that were granted access to tasks directly keep working.
-- +goose StatementBegin
DO $$
DECLARE
    privilege text;
    login     text;
BEGIN
    FOR privilege, login IN
        SELECT a.privilege_type, CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END
        FROM pg_class CROSS JOIN aclexplode(relacl) AS a
        WHERE oid = 'seckill.manual_task'::regclass AND a.privilege_type IN ('SELECT', 'INSERT', 'UPDATE')
    LOOP
        EXECUTE format('GRANT %s ON seckill.approved_release TO %s', privilege, login);
    END LOOP;
END $$;
-- +goose StatementEnd

-- +goose Down
DROP TABLE seckill.approved_release;
