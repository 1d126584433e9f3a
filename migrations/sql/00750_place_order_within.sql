-- The built-in consumer limits each wait for a lock. PostgreSQL raises that timeout inside the shop's function, where
-- EXCEPTION WHEN OTHERS can turn it into a refusal, or skip a step of the order.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.11.0';

-- place_order() with a lock timeout that decides no purchase: a call that lasts long enough for it to fire is undone.
-- A stricter timeout of the shop's stays in force.
-- +goose StatementBegin
CREATE FUNCTION seckill.place_order_within(message jsonb, function_name text, lock_wait_ms integer) RETURNS text
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    began     CONSTANT timestamptz := clock_timestamp();
    lock_wait CONSTANT interval := lock_wait_ms * interval '1 ms';
    shops     CONSTANT interval := current_setting('lock_timeout');
    returned  timestamptz;
    setting   text; -- an assignment costs less than PERFORM
    result    text;
BEGIN
    IF shops NOT BETWEEN '1 ms' AND lock_wait THEN
        setting := set_config('lock_timeout', lock_wait_ms::text, true);
    END IF;

    result := seckill.place_order(message, function_name);

    -- Deferred constraints wait while the stock row is held, so they get a second at most. If they take that long and raise
    -- nothing, they are slow or have caught the timeout. Only a second run with the call's own limit is right for both.
    IF lock_wait > '1 s' AND shops NOT BETWEEN '1 ms' AND '1 s' THEN
        BEGIN
            setting := set_config('lock_timeout', '1s', true);
            returned := clock_timestamp();
            SET CONSTRAINTS ALL IMMEDIATE;

            IF clock_timestamp() - returned >= '1 s' THEN
                RAISE SQLSTATE 'SK104';
            END IF;
        EXCEPTION WHEN SQLSTATE 'SK104' THEN
            NULL;
        END;
    END IF;
    SET CONSTRAINTS ALL IMMEDIATE;

    IF result IN ('ordered', 'refused') AND clock_timestamp() - began >= lock_wait THEN
        RAISE EXCEPTION 'the call has outlasted its lock timeout of % ms, so the consumer repeats it with a longer one', lock_wait_ms
            USING ERRCODE = 'SK104', DETAIL = round(1000 * extract(epoch FROM clock_timestamp() - began)) || 'ms';
    END IF;
    RETURN result;
END $$;
-- +goose StatementEnd

REVOKE EXECUTE ON FUNCTION seckill.place_order_within FROM PUBLIC;
GRANT EXECUTE ON FUNCTION seckill.place_order_within TO seckill_consumer;

-- +goose Down
DROP FUNCTION seckill.place_order_within;
