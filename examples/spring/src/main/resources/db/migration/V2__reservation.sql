-- The header repeats the item's SKU, because a unique index cannot span two tables.
ALTER TABLE oms_order
    ADD COLUMN reservation_id text,
    ADD COLUMN request_id text,
    ADD COLUMN activity_version bigint,
    ADD COLUMN seckill_sku_id bigint;
