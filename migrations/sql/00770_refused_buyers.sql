-- A refusal names its buyer, so that customer service still finds it after Redis has lost the reservation.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.11.0';

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.place_order_reject(message jsonb, reason text) RETURNS text
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off AS $$
DECLARE
    reservation CONSTANT text := message ->> 'reservation_id';
    claim       reservation_claim := message_claim(message, 'REJECTED', reason);
    in_force    record;
BEGIN
    IF order_exists(reservation) THEN
        RETURN 'duplicate';
    END IF;

    -- The user is searched for, and later purged, by the claim's version.
    IF claim.activity_id IS NOT NULL AND length(message ->> 'user_id') BETWEEN 1 AND 128 THEN
        claim.user_id := message ->> 'user_id';
    END IF;

    in_force := claim_once(claim);
    IF in_force.outcome = 'ORDER' AND in_force.order_id IS NULL THEN
        RAISE EXCEPTION 'reservation % cannot be refused: another consumer has committed its claim without an order', reservation
            USING ERRCODE = 'SK103', HINT = 'Its unit stays reserved. Run "reconciler reconcile --deep", and decide the task in "reconciler task list".';
    END IF;
    RETURN CASE WHEN in_force.won THEN 'refused' WHEN in_force.outcome = 'ORDER' THEN 'duplicate' ELSE 'too_late' END;
END $$;
-- +goose StatementEnd

-- Clears the users of these refusals, and returns how many it has cleared. The daemon may not update claims itself.
-- +goose StatementBegin
CREATE FUNCTION seckill.forget_refused_buyers(reservation_ids text[]) RETURNS bigint
LANGUAGE sql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off AS $$
    WITH cleared AS (
        UPDATE seckill.reservation_claim SET user_id = NULL
        WHERE reservation_id = ANY (reservation_ids) AND outcome = 'REJECTED' AND user_id IS NOT NULL
        RETURNING 1
    )
    SELECT count(*) FROM cleared
$$;
-- +goose StatementEnd

REVOKE ALL ON FUNCTION seckill.forget_refused_buyers FROM PUBLIC;
GRANT EXECUTE ON FUNCTION seckill.forget_refused_buyers TO seckill_daemon, seckill_operator;

-- +goose Down
DROP FUNCTION seckill.forget_refused_buyers;

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.place_order_reject(message jsonb, reason text) RETURNS text
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off AS $$
DECLARE
    reservation CONSTANT text := message ->> 'reservation_id';
    in_force    record;
BEGIN
    IF order_exists(reservation) THEN
        RETURN 'duplicate';
    END IF;

    in_force := claim_once(message_claim(message, 'REJECTED', reason));
    IF in_force.outcome = 'ORDER' AND in_force.order_id IS NULL THEN
        RAISE EXCEPTION 'reservation % cannot be refused: another consumer has committed its claim without an order', reservation
            USING ERRCODE = 'SK103', HINT = 'Its unit stays reserved. Run "reconciler reconcile --deep", and decide the task in "reconciler task list".';
    END IF;
    RETURN CASE WHEN in_force.won THEN 'refused' WHEN in_force.outcome = 'ORDER' THEN 'duplicate' ELSE 'too_late' END;
END $$;
-- +goose StatementEnd
