-- Some shops undo an order by deleting it. An operator can now fence such a reservation, so that its unit is released
-- like any other. Older daemons and gateways already understand the FENCED claim.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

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

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.claim_once(
    claim seckill.reservation_claim, OUT outcome text, OUT order_id text, OUT won boolean)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off AS $$
#variable_conflict use_column
BEGIN
    PERFORM commit_durably();
    INSERT INTO reservation_claim AS c (reservation_id, outcome, activity_id, sku_id, activity_version, bucket_id, user_id, order_id, reason)
    VALUES (claim.reservation_id, claim.outcome, claim.activity_id, claim.sku_id, claim.activity_version, claim.bucket_id,
            claim.user_id, claim.order_id, claim.reason)
    ON CONFLICT (reservation_id) DO NOTHING;
    IF FOUND THEN
        outcome := claim.outcome;
        order_id := claim.order_id;
        won := true;
        RETURN;
    END IF;
    -- The lock keeps fence_missing_orders() away until this transaction's order is visible.
    SELECT c.outcome, c.order_id, false INTO outcome, order_id, won
    FROM reservation_claim AS c WHERE c.reservation_id = claim.reservation_id FOR KEY SHARE;
    IF NOT FOUND THEN
        RAISE EXCEPTION 'the claim of reservation % was purged meanwhile', claim.reservation_id
            USING ERRCODE = 'serialization_failure', HINT = 'Retry the transaction.';
    END IF;
END $$;
-- +goose StatementEnd

-- Turns the ORDER claims whose order is gone into FENCED, and returns their ids. It skips a claim that an open
-- transaction holds. The claims are locked before the view is read, so an order that was inserted again is seen.
-- The caller verifies the restock before it commits.
-- +goose StatementBegin
CREATE FUNCTION seckill.fence_missing_orders(reservation_ids text[], reason text, scope text) RETURNS SETOF text
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off AS $$
DECLARE
    locked  text[];
    missing text[];
BEGIN
    PERFORM FROM fence_reservations('{}', reason, NULL); -- for its checks of the server and the order trigger
    locked := ARRAY(SELECT c.reservation_id FROM reservation_claim AS c
                    WHERE c.reservation_id = ANY (reservation_ids) AND c.outcome = 'ORDER' FOR UPDATE SKIP LOCKED);
    missing := ARRAY(SELECT unnest(locked) COLLATE "C"
                     EXCEPT SELECT e.reservation_id COLLATE "C" FROM order_evidence AS e WHERE e.reservation_id = ANY (locked));
    -- Not as a SET clause of the function, which takes a superuser to write.
    PERFORM set_config('seckill.fencing_missing_orders', 'on', true);
    UPDATE reservation_claim AS c
    SET outcome = 'FENCED', order_id = NULL, reason = fence_missing_orders.reason, claimed_by = DEFAULT, claimed_at = DEFAULT,
        activity_id = coalesce(c.activity_id, s.activity_id), sku_id = coalesce(c.sku_id, s.sku_id),
        activity_version = coalesce(c.activity_version, s.activity_version), bucket_id = coalesce(c.bucket_id, s.bucket_id)
    FROM parse_scope(fence_missing_orders.scope) AS s
    WHERE c.reservation_id = ANY (missing);
    PERFORM set_config('seckill.fencing_missing_orders', 'off', true);
    RETURN QUERY SELECT unnest(missing);
END $$;
-- +goose StatementEnd
REVOKE EXECUTE ON FUNCTION seckill.fence_missing_orders FROM PUBLIC;
GRANT EXECUTE ON FUNCTION seckill.fence_missing_orders TO seckill_daemon, seckill_operator;

COMMENT ON TABLE seckill.reservation_claim IS
    'One row per decided reservation: whoever inserts first wins. Only fence_missing_orders() changes an outcome, and only purge_claims() deletes.';

-- +goose Down
COMMENT ON TABLE seckill.reservation_claim IS
    'One row per decided reservation: whoever inserts first wins and the outcome never changes. Only purge_claims() deletes.';
DROP FUNCTION seckill.fence_missing_orders;

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.claim_once(
    claim seckill.reservation_claim, OUT outcome text, OUT order_id text, OUT won boolean)
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off AS $$
#variable_conflict use_column
BEGIN
    PERFORM commit_durably();
    INSERT INTO reservation_claim AS c (reservation_id, outcome, activity_id, sku_id, activity_version, bucket_id, user_id, order_id, reason)
    VALUES (claim.reservation_id, claim.outcome, claim.activity_id, claim.sku_id, claim.activity_version, claim.bucket_id,
            claim.user_id, claim.order_id, claim.reason)
    ON CONFLICT (reservation_id) DO NOTHING;
    IF FOUND THEN
        outcome := claim.outcome;
        order_id := claim.order_id;
        won := true;
        RETURN;
    END IF;
    SELECT c.outcome, c.order_id, false INTO outcome, order_id, won
    FROM reservation_claim AS c WHERE c.reservation_id = claim.reservation_id;
    IF NOT FOUND THEN
        RAISE EXCEPTION 'the claim of reservation % was purged meanwhile', claim.reservation_id
            USING ERRCODE = 'serialization_failure', HINT = 'Retry the transaction.';
    END IF;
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
