-- A buyer's user id is personal data, so it can be cleared from their claims.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

-- A claim's outcome is immutable. Its empty columns may be filled in, its user id may be cleared, and
-- its order number follows the order through renumber_claim().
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

-- +goose Down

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
       OR NEW.user_id IS DISTINCT FROM coalesce(OLD.user_id, NEW.user_id) THEN
        RAISE EXCEPTION 'the claim of reservation % is final', OLD.reservation_id
            USING ERRCODE = 'restrict_violation';
    END IF;
    RETURN NEW;
END $$;
-- +goose StatementEnd
