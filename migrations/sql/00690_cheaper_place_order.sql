-- place_order() wrote its claim three times: it inserted it, and the order trigger failed to insert it again before
-- it added the order number. Now the trigger only adds the number. The locks, and their order, stay as they were.
--
-- The transaction's setting seckill.order_progress saves two statements. It is "claimed ID" once place_order_claim() has made
-- a claim, and "ordered ID" once the trigger has completed it. A rollback to a savepoint restores it with the claim.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

-- A new claim for the message. A custom message may lack the four bucket fields, or use their names for something else.
-- It accepts what parse_scope() does. A pattern without capturing groups is many times faster.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.message_claim(message jsonb, outcome text, reason text) RETURNS seckill.reservation_claim
LANGUAGE plpgsql IMMUTABLE AS $$
DECLARE
    activity CONSTANT text := message ->> 'activity_id';
    sku      CONSTANT text := message ->> 'sku_id';
    version  CONSTANT text := message ->> 'activity_version';
    bucket   CONSTANT text := message ->> 'bucket_id';
BEGIN
    IF activity || ':' || sku || ':' || version || ':' || bucket ~ '^[A-Za-z0-9_.-]+:[A-Za-z0-9_.-]+:(?:0|[1-9][0-9]*):(?:0|[1-9][0-9]*)$'
       AND greatest(length(activity), length(sku)) <= 128 AND greatest(length(version), length(bucket)) <= 16 THEN
        RETURN ROW(message ->> 'reservation_id', outcome, activity, sku, version::bigint, bucket::bigint,
                   NULL, NULL, reason, NULL, NULL)::seckill.reservation_claim;
    END IF;
    RETURN ROW(message ->> 'reservation_id', outcome, NULL, NULL, NULL, NULL, NULL, NULL, reason, NULL, NULL)::seckill.reservation_claim;
END $$;
-- +goose StatementEnd

-- Claims the reservation for an order. Returns NULL if the order may be created, and otherwise the result of place_order().
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.place_order_claim(message jsonb) RETURNS text
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off AS $$
DECLARE
    reservation CONSTANT text := message ->> 'reservation_id';
    unfinished  regclass;
    claim       CONSTANT reservation_claim := message_claim(message, 'ORDER', NULL);
    in_force    record;
    progress    text; -- an assignment costs less than PERFORM
BEGIN
    -- Most messages are new, and this one statement does for them what the rest does for any message.
    INSERT INTO reservation_claim (reservation_id, outcome, activity_id, sku_id, activity_version, bucket_id)
    SELECT reservation, 'ORDER', claim.activity_id, claim.sku_id, claim.activity_version, claim.bucket_id
    WHERE NOT EXISTS (SELECT FROM order_table WHERE backfilled_at IS NULL)
    ON CONFLICT (reservation_id) DO NOTHING;
    IF FOUND THEN
        IF current_setting('synchronous_commit') <> 'on' THEN
            PERFORM commit_durably();
        END IF;
        progress := set_config('seckill.order_progress', 'claimed ' || reservation, true);
        RETURN NULL;
    END IF;

    unfinished := (SELECT relation FROM order_table WHERE backfilled_at IS NULL LIMIT 1);
    IF unfinished IS NOT NULL THEN
        RAISE EXCEPTION 'no order can be placed until the backfill of % is complete, because a duplicate could go unnoticed', unfinished
            USING ERRCODE = 'SK010', HINT = format('Run CALL seckill.backfill_order_fence(%L).', unfinished);
    END IF;

    in_force := claim_once(claim);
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

-- Gives an order's number and columns to a claim that was made before the order. Returns whether there was such a claim.
-- With outcome = 'ORDER', a plan made while the table is small would read all of the index reservation_claim_ordered.
-- +goose StatementBegin
CREATE FUNCTION seckill.complete_claim(claim seckill.reservation_claim) RETURNS boolean
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    UPDATE reservation_claim AS c
    SET order_id = claim.order_id,
        activity_id = coalesce(c.activity_id, claim.activity_id),
        sku_id = coalesce(c.sku_id, claim.sku_id),
        activity_version = coalesce(c.activity_version, claim.activity_version),
        bucket_id = coalesce(c.bucket_id, claim.bucket_id),
        user_id = coalesce(c.user_id, claim.user_id)
    WHERE c.reservation_id = claim.reservation_id AND c.outcome NOT IN ('FENCED', 'REJECTED') AND c.order_id IS NULL;
    RETURN FOUND;
END $$;
-- +goose StatementEnd

-- Makes the claim of an order that was just inserted, or refuses the order. seckill.order_progress only says which
-- statement to try first, so a wrong value cannot get an order past a fence.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.claim_order(claim seckill.reservation_claim) RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    in_force record;
    progress text := current_setting('seckill.order_progress', true);
BEGIN
    IF progress = 'claimed ' || claim.reservation_id THEN
        IF complete_claim(claim) THEN
            progress := set_config('seckill.order_progress', 'ordered ' || claim.reservation_id, true);
            RETURN;
        END IF;
    END IF;

    in_force := claim_once(claim);
    IF in_force.outcome <> 'ORDER' THEN
        RAISE EXCEPTION 'reservation % is %: no order can be created for it', claim.reservation_id, in_force.outcome
            USING ERRCODE = 'SK001', HINT = 'Create nothing, mark the reservation REJECTED and acknowledge the message.';
    END IF;
    IF in_force.order_id IS NULL THEN
        IF complete_claim(claim) THEN
            RETURN;
        END IF;
        SELECT c.order_id INTO in_force.order_id FROM reservation_claim AS c WHERE c.reservation_id = claim.reservation_id;
    END IF;
    IF in_force.order_id IS DISTINCT FROM claim.order_id THEN
        RAISE EXCEPTION 'reservation % is claimed by another order', claim.reservation_id
            USING ERRCODE = 'SK002', DETAIL = format('It belongs to order %s, not to %s.', in_force.order_id, claim.order_id),
                  HINT = 'If this value stands for "no reservation", name it as "placeholder" in seckill.install_order_fence().';
    END IF;
END $$;
-- +goose StatementEnd

-- Changes a claim's order number. It avoids outcome = 'ORDER' for the same reason as complete_claim().
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.renumber_claim(reservation text, order_number text) RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    -- Not as a SET clause of the function, which takes a superuser to write.
    PERFORM set_config('seckill.renumbering', 'on', true);
    UPDATE reservation_claim SET order_id = order_number
    WHERE reservation_id = reservation COLLATE "C" AND outcome NOT IN ('FENCED', 'REJECTED') AND order_id IS DISTINCT FROM order_number;
    PERFORM set_config('seckill.renumbering', 'off', true);
END $$;
-- +goose StatementEnd

-- Returns ordered, refused, duplicate or too_late. If the call commits, acknowledge the message; otherwise retry it.
-- The shop's function runs with the caller's privileges and search path. Its name is text, because a prepared
-- statement would keep a regproc's OID after the function is dropped and created again.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.place_order(message jsonb, function_name text) RETURNS text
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

    -- In the usual case, place_order_confirm() would have nothing to do.
    IF current_setting('seckill.order_progress', true) = 'ordered ' || reservation AND current_setting('synchronous_commit') = 'on' THEN
        RETURN 'ordered';
    END IF;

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

-- A claim's outcome is immutable, except in fence_missing_orders(). Its empty columns may be filled in, its user id
-- may be cleared, and its order number follows the order through renumber_claim().
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.guard_claim() RETURNS trigger
LANGUAGE plpgsql SET search_path = seckill, pg_temp AS $$
BEGIN
    IF TG_OP = 'TRUNCATE' THEN
        RAISE EXCEPTION 'seckill.reservation_claim may not be truncated: use seckill.purge_claims()'
            USING ERRCODE = 'restrict_violation';
    END IF;
    IF TG_OP = 'DELETE' THEN
        IF current_setting('seckill.purging', true) = 'on' OR applying_replication() THEN
            RETURN OLD;
        END IF;
        RAISE EXCEPTION 'the claim of reservation % may be deleted by seckill.purge_claims() alone', OLD.reservation_id
            USING ERRCODE = 'restrict_violation';
    END IF;
    IF (NEW.reservation_id, NEW.outcome, NEW.reason, NEW.claimed_by, NEW.claimed_at) IS DISTINCT FROM
       (OLD.reservation_id, OLD.outcome, OLD.reason, OLD.claimed_by, OLD.claimed_at)
       OR NEW.order_id IS DISTINCT FROM coalesce(OLD.order_id, NEW.order_id)
          AND current_setting('seckill.renumbering', true) IS DISTINCT FROM 'on'
       OR NEW.activity_id IS DISTINCT FROM coalesce(OLD.activity_id, NEW.activity_id)
       OR NEW.sku_id IS DISTINCT FROM coalesce(OLD.sku_id, NEW.sku_id)
       OR NEW.activity_version IS DISTINCT FROM coalesce(OLD.activity_version, NEW.activity_version)
       OR NEW.bucket_id IS DISTINCT FROM coalesce(OLD.bucket_id, NEW.bucket_id)
       OR coalesce(NEW.user_id <> OLD.user_id, false) THEN
        -- The exceptions come last, because each order through place_order() updates its claim.
        IF applying_replication() THEN
            RETURN NEW; -- the publisher's guard has passed it
        END IF;
        IF current_setting('seckill.fencing_missing_orders', true) = 'on'
           AND (OLD.outcome, NEW.outcome, NEW.reservation_id) = ('ORDER', 'FENCED', OLD.reservation_id) THEN
            RETURN NEW;
        END IF;
        RAISE EXCEPTION 'the claim of reservation % is final', OLD.reservation_id
            USING ERRCODE = 'restrict_violation';
    END IF;
    RETURN NEW;
END $$;
-- +goose StatementEnd

REVOKE EXECUTE ON FUNCTION seckill.complete_claim FROM PUBLIC;

-- +goose Down
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.message_claim(message jsonb, outcome text, reason text) RETURNS seckill.reservation_claim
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

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.place_order_claim(message jsonb) RETURNS text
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

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.claim_order(claim seckill.reservation_claim) RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    in_force record := claim_once(claim);
BEGIN
    IF in_force.outcome <> 'ORDER' THEN
        RAISE EXCEPTION 'reservation % is %: no order can be created for it', claim.reservation_id, in_force.outcome
            USING ERRCODE = 'SK001', HINT = 'Create nothing, mark the reservation REJECTED and acknowledge the message.';
    END IF;
    IF in_force.order_id IS NULL THEN
        -- A claim that was made before the order had an id.
        UPDATE reservation_claim AS c
        SET order_id = claim.order_id,
            activity_id = coalesce(c.activity_id, claim.activity_id),
            sku_id = coalesce(c.sku_id, claim.sku_id),
            activity_version = coalesce(c.activity_version, claim.activity_version),
            bucket_id = coalesce(c.bucket_id, claim.bucket_id),
            user_id = coalesce(c.user_id, claim.user_id)
        WHERE c.reservation_id = claim.reservation_id AND c.order_id IS NULL;
        SELECT c.order_id INTO in_force.order_id FROM reservation_claim AS c WHERE c.reservation_id = claim.reservation_id;
    END IF;
    IF in_force.order_id IS DISTINCT FROM claim.order_id THEN
        RAISE EXCEPTION 'reservation % is claimed by another order', claim.reservation_id
            USING ERRCODE = 'SK002', DETAIL = format('It belongs to order %s, not to %s.', in_force.order_id, claim.order_id),
                  HINT = 'If this value stands for "no reservation", name it as "placeholder" in seckill.install_order_fence().';
    END IF;
END $$;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.renumber_claim(reservation text, order_number text) RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    -- Not as a SET clause of the function, which takes a superuser to write.
    PERFORM set_config('seckill.renumbering', 'on', true);
    UPDATE reservation_claim SET order_id = order_number
    WHERE reservation_id = reservation COLLATE "C" AND outcome = 'ORDER' AND order_id IS DISTINCT FROM order_number;
    PERFORM set_config('seckill.renumbering', 'off', true);
END $$;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.place_order(message jsonb, function_name text) RETURNS text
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

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.guard_claim() RETURNS trigger
LANGUAGE plpgsql SET search_path = seckill, pg_temp AS $$
BEGIN
    IF TG_OP = 'TRUNCATE' THEN
        RAISE EXCEPTION 'seckill.reservation_claim may not be truncated: use seckill.purge_claims()'
            USING ERRCODE = 'restrict_violation';
    END IF;
    IF TG_OP = 'DELETE' THEN
        IF current_setting('seckill.purging', true) = 'on' OR applying_replication() THEN
            RETURN OLD;
        END IF;
        RAISE EXCEPTION 'the claim of reservation % may be deleted by seckill.purge_claims() alone', OLD.reservation_id
            USING ERRCODE = 'restrict_violation';
    END IF;
    IF applying_replication() THEN
        RETURN NEW; -- the publisher's guard has passed it
    END IF;
    IF current_setting('seckill.fencing_missing_orders', true) = 'on'
       AND (OLD.outcome, NEW.outcome, NEW.reservation_id) = ('ORDER', 'FENCED', OLD.reservation_id) THEN
        RETURN NEW;
    END IF;
    IF (NEW.reservation_id, NEW.outcome, NEW.reason, NEW.claimed_by, NEW.claimed_at) IS DISTINCT FROM
       (OLD.reservation_id, OLD.outcome, OLD.reason, OLD.claimed_by, OLD.claimed_at)
       OR NEW.order_id IS DISTINCT FROM coalesce(OLD.order_id, NEW.order_id)
          AND current_setting('seckill.renumbering', true) IS DISTINCT FROM 'on'
       OR NEW.activity_id IS DISTINCT FROM coalesce(OLD.activity_id, NEW.activity_id)
       OR NEW.sku_id IS DISTINCT FROM coalesce(OLD.sku_id, NEW.sku_id)
       OR NEW.activity_version IS DISTINCT FROM coalesce(OLD.activity_version, NEW.activity_version)
       OR NEW.bucket_id IS DISTINCT FROM coalesce(OLD.bucket_id, NEW.bucket_id)
       OR coalesce(NEW.user_id <> OLD.user_id, false) THEN
        RAISE EXCEPTION 'the claim of reservation % is final', OLD.reservation_id
            USING ERRCODE = 'restrict_violation';
    END IF;
    RETURN NEW;
END $$;
-- +goose StatementEnd

DROP FUNCTION seckill.complete_claim;
