-- A consumer calls place_order(), which applies the consumer's rule around a function of the shop.
-- That function must keep its caller's privileges, so the steps that touch claims are separate functions.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

-- Ends the shop's function. It raises assert_failure, which EXCEPTION WHEN OTHERS does not catch.
-- The constraint name distinguishes it from a failed ASSERT.
-- +goose StatementBegin
CREATE FUNCTION seckill.refuse(reason text) RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    RAISE assert_failure USING CONSTRAINT = 'seckill.refuse', DETAIL = coalesce(reason, ''),
        MESSAGE = 'the order was refused outside seckill.place_order(), so the refusal is not recorded',
        HINT = 'Call your function through seckill.place_order(message, function_name).';
END $$;
-- +goose StatementEnd

-- A new claim for the message. A custom message may lack the four bucket fields, or use their names for something else.
-- +goose StatementBegin
CREATE FUNCTION seckill.message_claim(message jsonb, outcome text, reason text) RETURNS seckill.reservation_claim
LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
    claim seckill.reservation_claim;
BEGIN
    claim.reservation_id := message ->> 'reservation_id';
    claim.outcome := outcome;
    claim.reason := reason;

    SELECT * INTO claim.activity_id, claim.sku_id, claim.activity_version, claim.bucket_id
    FROM parse_scope('a:' || (message ->> 'activity_id') || ':s:' || (message ->> 'sku_id')
                     || ':v:' || (message ->> 'activity_version') || ':b:' || (message ->> 'bucket_id'));
    RETURN claim;
EXCEPTION WHEN invalid_parameter_value THEN
    RETURN claim;
END $$;
-- +goose StatementEnd

-- Finds an order that no claim proves: the backfill skips expired sales, and a disabled trigger claims nothing.
-- While the view is suspended, it searches the order tables.
-- +goose StatementBegin
CREATE FUNCTION seckill.order_exists(reservation text) RETURNS boolean
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    findings text[];
BEGIN
    RETURN EXISTS (SELECT FROM order_evidence WHERE reservation_id = reservation);
EXCEPTION WHEN SQLSTATE 'SK013' THEN
    findings := ARRAY(SELECT finding FROM stored_orders(ARRAY[reservation]));
    IF 'row' <> ANY (findings) OR NOT EXISTS (SELECT FROM order_table) THEN
        RAISE;
    END IF;
    RETURN 'row' = ANY (findings);
END $$;
-- +goose StatementEnd

-- Claims the reservation for an order. Returns NULL if the order may be created, and otherwise the result of place_order().
-- +goose StatementBegin
CREATE FUNCTION seckill.place_order_claim(message jsonb) RETURNS text
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off AS $$
DECLARE
    reservation CONSTANT text := message ->> 'reservation_id';
    unfinished  CONSTANT regclass := (SELECT relation FROM order_table WHERE backfilled_at IS NULL LIMIT 1);
    in_force    record;
BEGIN
    IF unfinished IS NOT NULL THEN
        RAISE EXCEPTION 'no order can be placed until the backfill of % is complete, because a duplicate could go unnoticed', unfinished
            USING ERRCODE = 'SK010', HINT = format('Run CALL seckill.backfill_order_fence(%L).', unfinished);
    END IF;

    in_force := claim_once(message_claim(message, 'ORDER', NULL));
    IF in_force.won THEN
        RETURN NULL;
    ELSIF in_force.outcome <> 'ORDER' THEN
        RETURN 'too_late';
    END IF;

    -- A claim without an order number proves no order. The lock makes duplicates take turns.
    PERFORM FROM reservation_claim WHERE reservation_id = reservation COLLATE "C" AND order_id IS NULL FOR NO KEY UPDATE;
    RETURN CASE WHEN NOT FOUND THEN 'duplicate' WHEN order_exists(reservation) THEN 'duplicate' END;
END $$;
-- +goose StatementEnd

-- Whether the order trigger has given the claim its order number.
-- +goose StatementBegin
CREATE FUNCTION seckill.place_order_confirm(reservation text) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off AS $$
BEGIN
    PERFORM commit_durably(); -- the shop's function may have turned that off
    RETURN EXISTS (SELECT FROM reservation_claim WHERE reservation_id = reservation COLLATE "C" AND order_id IS NOT NULL);
END $$;
-- +goose StatementEnd

-- Records a refusal, and returns the result of place_order(). Undoing the shop's function has also undone the claim,
-- so a duplicate or the fence may have come first.
-- +goose StatementBegin
CREATE FUNCTION seckill.place_order_reject(message jsonb, reason text) RETURNS text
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

-- Returns ordered, refused, duplicate or too_late. If the call commits, acknowledge the message; otherwise retry it.
-- The shop's function runs with the caller's privileges and search path. Its name is text, because a prepared
-- statement would keep a regproc's OID after the function is dropped and created again.
-- +goose StatementBegin
CREATE FUNCTION seckill.place_order(message jsonb, function_name text) RETURNS text
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    reservation   CONSTANT text := message ->> 'reservation_id';
    shop_function CONSTANT regproc NOT NULL := (function_name || '(jsonb)')::regprocedure;
    result        text;
    raised_by     text;
    reason        text;
BEGIN
    IF coalesce(reservation, '') = '' OR jsonb_typeof(message -> 'reservation_id') NOT IN ('string', 'number') THEN
        RAISE EXCEPTION 'the message has no top-level reservation_id, so no order can be placed for it'
            USING ERRCODE = 'SK102', HINT = 'Pass the body of the message unchanged. Add that field to a custom message format.';
    END IF;

    result := seckill.place_order_claim(message);
    IF result IS NOT NULL THEN
        RETURN result;
    END IF;

    EXECUTE format('SELECT %s($1)', shop_function) USING message;

    IF NOT seckill.place_order_confirm(reservation) THEN
        RAISE EXCEPTION '% has neither refused nor created an order for reservation %, so its writes are undone', shop_function, reservation
            USING ERRCODE = 'SK101',
                  HINT = 'Store the message''s reservation_id with the order, or call seckill.refuse(reason). '
                         'If the function does, the order table lacks its trigger: run "reconciler doctor".';
    END IF;
    RETURN 'ordered';
EXCEPTION WHEN assert_failure THEN
    GET STACKED DIAGNOSTICS raised_by = CONSTRAINT_NAME, reason = PG_EXCEPTION_DETAIL;
    IF raised_by <> 'seckill.refuse' THEN
        RAISE;
    END IF;
    RETURN seckill.place_order_reject(message, reason);
END $$;
-- +goose StatementEnd

REVOKE EXECUTE ON FUNCTION seckill.message_claim, seckill.order_exists,
    seckill.place_order, seckill.place_order_claim, seckill.place_order_confirm, seckill.place_order_reject FROM PUBLIC;
GRANT EXECUTE ON FUNCTION
    seckill.place_order, seckill.place_order_claim, seckill.place_order_confirm, seckill.place_order_reject TO seckill_consumer;
GRANT EXECUTE ON FUNCTION seckill.refuse TO PUBLIC; -- it only raises an error

-- +goose Down
DROP FUNCTION seckill.place_order, seckill.place_order_claim, seckill.place_order_confirm, seckill.place_order_reject,
    seckill.order_exists, seckill.message_claim, seckill.refuse;
