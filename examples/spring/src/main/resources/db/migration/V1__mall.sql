-- The shop's tables before the adoption.
CREATE TABLE oms_order (
    id           bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    member_id    bigint NOT NULL,
    promotion_id bigint,
    status       smallint NOT NULL DEFAULT 0, -- 0 unpaid, 1 paid, 2 shipped, 3 done, 4 closed
    create_time  timestamptz NOT NULL DEFAULT now()
);

CREATE TABLE oms_order_item (
    order_id bigint REFERENCES oms_order,
    sku_id   bigint,
    quantity integer NOT NULL,
    PRIMARY KEY (order_id, sku_id)
);

CREATE TABLE seckill_goods (
    promotion_id bigint,
    sku_id       bigint,
    stock_count  integer NOT NULL,
    PRIMARY KEY (promotion_id, sku_id)
);
