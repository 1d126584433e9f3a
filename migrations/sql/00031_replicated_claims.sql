-- A claim that arrives by logical replication may be there already: the order's
-- trigger made it while the claims were not subscribed to yet. A failed insert would
-- stop the subscription for good, and its slot would fill the publisher's disk.

-- +goose Up

-- The publisher has decided, so its row counts. What it leaves open is kept.
-- +goose StatementBegin
CREATE FUNCTION seckill.merge_replicated_claim() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET enable_seqscan = off SET jit = off AS $$
BEGIN
    -- Deeper down, the insert is that of an order's trigger and must meet the claim in force.
    IF pg_trigger_depth() > 1 OR NOT EXISTS (SELECT FROM reservation_claim WHERE reservation_id = NEW.reservation_id) THEN
        RETURN NEW;
    END IF;
    IF NOT applying_replication() THEN
        RETURN NEW;
    END IF;
    UPDATE reservation_claim AS c SET
        outcome = NEW.outcome, reason = NEW.reason, claimed_by = NEW.claimed_by, claimed_at = NEW.claimed_at,
        order_id = CASE WHEN NEW.outcome = 'ORDER' THEN coalesce(NEW.order_id, c.order_id) END,
        activity_id = coalesce(NEW.activity_id, c.activity_id),
        sku_id = coalesce(NEW.sku_id, c.sku_id),
        activity_version = coalesce(NEW.activity_version, c.activity_version),
        bucket_id = coalesce(NEW.bucket_id, c.bucket_id),
        user_id = coalesce(NEW.user_id, c.user_id)
    WHERE c.reservation_id = NEW.reservation_id;
    RETURN NULL;
END $$;
-- +goose StatementEnd
REVOKE EXECUTE ON FUNCTION seckill.merge_replicated_claim() FROM PUBLIC;

-- ENABLE REPLICA: an order that is made on this server never runs it. Orders queue
-- behind our wait for the lock, so it is short and repeated.
-- +goose StatementBegin
DO $$
BEGIN
    PERFORM set_config('lock_timeout', '400ms', true);
    FOR attempt IN 1..20 LOOP
        BEGIN
            CREATE TRIGGER merge_replicated BEFORE INSERT ON seckill.reservation_claim
                FOR EACH ROW EXECUTE FUNCTION seckill.merge_replicated_claim();
            ALTER TABLE seckill.reservation_claim ENABLE REPLICA TRIGGER merge_replicated;
            EXIT;
        EXCEPTION WHEN lock_not_available THEN
            IF attempt = 20 THEN
                RAISE;
            END IF;
            PERFORM pg_sleep(0.05 * attempt);
        END;
    END LOOP;
END $$;
-- +goose StatementEnd

-- +goose Down
DROP TRIGGER merge_replicated ON seckill.reservation_claim;
DROP FUNCTION seckill.merge_replicated_claim();
