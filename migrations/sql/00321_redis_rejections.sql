-- Reservations that the consumer rejected only in Redis. Their fences do not count toward the release limit. The claim
-- itself is unchanged, because shops and gateways read it. An older daemon ignores the table, and counts those fences.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

CREATE TABLE seckill.redis_rejection (
    reservation_id text COLLATE "C" PRIMARY KEY,
    recorded_at    timestamptz NOT NULL DEFAULT clock_timestamp()
);
CREATE INDEX redis_rejection_age ON seckill.redis_rejection (recorded_at);
GRANT SELECT, INSERT, DELETE ON seckill.redis_rejection TO seckill_daemon, seckill_operator;
-- Logins that were granted access to tasks directly keep working.
-- +goose StatementBegin
DO $$
DECLARE
    privilege text;
    login     text;
BEGIN
    FOR privilege, login IN
        SELECT replace(a.privilege_type, 'UPDATE', 'DELETE'), CASE a.grantee WHEN 0 THEN 'PUBLIC' ELSE a.grantee::regrole::text END
        FROM pg_class CROSS JOIN aclexplode(relacl) AS a
        WHERE oid = 'seckill.manual_task'::regclass AND a.privilege_type IN ('SELECT', 'INSERT', 'UPDATE')
    LOOP
        EXECUTE format('GRANT %s ON seckill.redis_rejection TO %s', privilege, login);
    END LOOP;
END $$;
-- +goose StatementEnd

-- +goose Down
DROP TABLE seckill.redis_rejection;
