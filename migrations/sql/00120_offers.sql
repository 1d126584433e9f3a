-- Redis offers what the shop really has (docs/operate/returns.md, docs/operate/supplies.md).

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope_allocation', 'seckill.stock_supply');

ALTER TABLE seckill.scope_allocation
    -- The shop's counter minus the active orders, as booked. Returns go on while it is exactly this.
    ADD COLUMN sold_difference bigint NOT NULL DEFAULT 0,
    -- Units of the shop's total that Redis does not have, because the shop counts them as sold.
    ADD COLUMN withheld bigint NOT NULL DEFAULT 0 CHECK (withheld >= 0),
    -- What the shop's total had beyond Redis's units and the withheld ones, when Redis last followed it.
    ADD COLUMN total_offset bigint NOT NULL DEFAULT 0,
    -- Counts the changes of those three, so that a booking that was decided before the last one is void.
    ADD COLUMN bookings bigint NOT NULL DEFAULT 0,
    -- The units that a roll left with this version, for its orders.
    ADD COLUMN kept bigint;

-- Rows of the kinds withheld and followed move Redis alone. An older daemon finishes them like any other.
ALTER TABLE seckill.stock_supply
    ADD COLUMN kind text NOT NULL DEFAULT 'supply' CHECK (kind IN ('supply', 'withheld', 'followed', 'carried'));

-- Orders that wait for the next free unit. A row is only a hint: order and reservation are read again before it is used.
CREATE TABLE seckill.order_without_unit (
    activity_id      text NOT NULL,
    sku_id           text NOT NULL,
    activity_version bigint NOT NULL,
    bucket_id        bigint NOT NULL,
    reservation_id   text NOT NULL,
    noted_at         timestamptz NOT NULL DEFAULT clock_timestamp(),
    PRIMARY KEY (activity_id, sku_id, activity_version, bucket_id, reservation_id)
);
GRANT SELECT, INSERT, DELETE ON seckill.order_without_unit TO seckill_daemon, seckill_operator;

-- Moves unsold units in shop.stock from a rolled version to a later one. The daemon has no rights on that
-- table, and this cannot raise the SKU's stock. Returns false, and changes nothing, if the units are not free.
-- +goose StatementBegin
CREATE FUNCTION seckill.carry_reference_stock(activity text, sku text, rolled bigint, later bigint, units bigint) RETURNS boolean
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET jit = off AS $$
BEGIN
    IF units < 1 OR NOT reference_stock_counts() OR NOT EXISTS (
        SELECT FROM scope_allocation AS a
        WHERE (a.activity_id, a.sku_id, a.activity_version) = (activity, sku, rolled) AND a.moved_at IS NOT NULL AND a.successor <= later
    ) THEN
        RAISE EXCEPTION 'version % of shop.stock was not rolled, so % units cannot go to version %', rolled, units, later;
    END IF;
    UPDATE shop.stock AS s SET total = s.total - units
    WHERE (s.activity_id, s.sku_id, s.activity_version) = (activity, sku, rolled) AND s.total - s.sold >= units;
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    UPDATE shop.stock AS s SET total = s.total + units WHERE (s.activity_id, s.sku_id, s.activity_version) = (activity, sku, later);
    IF NOT FOUND THEN
        RAISE EXCEPTION 'shop.stock has no row of version %', later;
    END IF;
    RETURN true;
END $$;
-- +goose StatementEnd
REVOKE EXECUTE ON FUNCTION seckill.carry_reference_stock FROM PUBLIC;
GRANT EXECUTE ON FUNCTION seckill.carry_reference_stock TO seckill_daemon, seckill_operator;

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.scope_allocation', 'seckill.stock_supply', 'seckill.order_without_unit');
DROP FUNCTION seckill.carry_reference_stock;
DROP TABLE seckill.order_without_unit;
ALTER TABLE seckill.stock_supply DROP COLUMN kind;
ALTER TABLE seckill.scope_allocation DROP COLUMN sold_difference, DROP COLUMN withheld, DROP COLUMN total_offset, DROP COLUMN bookings, DROP COLUMN kept;
