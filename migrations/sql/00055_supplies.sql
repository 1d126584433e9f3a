-- Stock that is added to a running version, or withdrawn from it (docs/supplies.md).

-- +goose Up
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope', 'seckill.scope_allocation');

-- A version's first supply moves total here and leaves 0 behind. An older daemon that is
-- still running knows no supplies. It reads the 0, and refuses to recount or transfer.
ALTER TABLE seckill.scope_allocation ADD COLUMN allocated bigint CHECK (allocated >= 0);

-- The sums of a bucket's booked supplies. They outlive the purge of the journal.
ALTER TABLE seckill.scope
    ADD COLUMN added     bigint NOT NULL DEFAULT 0 CHECK (added >= 0),
    ADD COLUMN withdrawn bigint NOT NULL DEFAULT 0 CHECK (withdrawn >= 0);

CREATE TABLE seckill.stock_supply (
    supply_id        text PRIMARY KEY,
    activity_id      text NOT NULL,
    sku_id           text NOT NULL,
    activity_version bigint NOT NULL,
    bucket_id        bigint NOT NULL,
    -- Below zero for a withdrawal.
    amount           bigint NOT NULL CHECK (amount <> 0),
    -- The units that PostgreSQL has accounted for. The bucket's marker is kept equal to it.
    booked           bigint NOT NULL CHECK (booked BETWEEN greatest(amount, 0) AND abs(amount)),
    state            text NOT NULL CHECK (state IN ('PLANNED', 'OUT', 'DONE', 'CANCELLED')),
    -- Shared by the rows of one command, so that repeating it changes nothing.
    request_id       text NOT NULL,
    -- The withdrawal whose units this row puts back.
    refund_of        text,
    reason           text NOT NULL,
    created_by       text NOT NULL,
    created_at       timestamptz NOT NULL DEFAULT clock_timestamp(),
    updated_at       timestamptz NOT NULL DEFAULT clock_timestamp(),
    FOREIGN KEY (activity_id, sku_id, activity_version, bucket_id) REFERENCES seckill.scope
);
CREATE INDEX stock_supply_version ON seckill.stock_supply (activity_id, sku_id, activity_version);
GRANT SELECT, INSERT, UPDATE, DELETE ON seckill.stock_supply TO seckill_daemon, seckill_operator;

-- Lowers the total in shop.stock for a withdrawal, but not below what is sold, and returns
-- by how much. The daemon has no rights on that table, yet it finishes interrupted withdrawals.
-- +goose StatementBegin
CREATE FUNCTION seckill.lower_reference_stock(withdrawal text, units bigint) RETURNS bigint
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET jit = off AS $$
DECLARE
    w stock_supply;
    lowered bigint;
BEGIN
    SELECT * INTO w FROM stock_supply WHERE supply_id = withdrawal AND units BETWEEN 1 AND -amount - booked;
    IF NOT FOUND OR NOT reference_stock_counts() THEN
        RAISE EXCEPTION '% is not a withdrawal from shop.stock with % units left to book', withdrawal, units;
    END IF;
    SELECT least(units, s.total - s.sold) INTO lowered FROM shop.stock AS s
    WHERE (s.activity_id, s.sku_id, s.activity_version) = (w.activity_id, w.sku_id, w.activity_version) FOR NO KEY UPDATE;
    UPDATE shop.stock AS s SET total = s.total - lowered
    WHERE (s.activity_id, s.sku_id, s.activity_version) = (w.activity_id, w.sku_id, w.activity_version);
    RETURN coalesce(lowered, 0);
END $$;
-- +goose StatementEnd
REVOKE EXECUTE ON FUNCTION seckill.lower_reference_stock FROM PUBLIC;
GRANT EXECUTE ON FUNCTION seckill.lower_reference_stock TO seckill_daemon, seckill_operator;

-- +goose Down
-- The locks also keep a supply from beginning after the check.
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope', 'seckill.scope_allocation', 'seckill.stock_supply');
-- +goose StatementBegin
DO $$
DECLARE
    live seckill.scope;
BEGIN
    SELECT s.* INTO live FROM seckill.scope AS s JOIN seckill.scope_allocation AS a USING (activity_id, sku_id, activity_version)
    WHERE a.allocated IS NOT NULL AND s.retention_until > clock_timestamp() ORDER BY s.retention_until DESC LIMIT 1;
    IF FOUND THEN
        RAISE EXCEPTION 'version % of activity %, SKU % has supplies, which an older release would miscount: wait until its retention ends, at %',
            live.activity_version, live.activity_id, live.sku_id, live.retention_until;
    END IF;
END $$;
-- +goose StatementEnd
UPDATE seckill.scope_allocation SET total = allocated WHERE allocated IS NOT NULL;
DROP FUNCTION seckill.lower_reference_stock;
DROP TABLE seckill.stock_supply;
ALTER TABLE seckill.scope DROP COLUMN added, DROP COLUMN withdrawn;
ALTER TABLE seckill.scope_allocation DROP COLUMN allocated;
