-- The tables that docs/adopt/first-purchase.md starts from.
CREATE TABLE orders (
    id          bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    activity_id bigint, -- NULL in a regular order
    sku_id      bigint NOT NULL,
    user_id     bigint NOT NULL,
    status      text NOT NULL DEFAULT 'new', -- new, paid, shipped or cancelled
    created_at  timestamptz NOT NULL DEFAULT now()
);
-- The goods, which regular orders and flash sales share.
CREATE TABLE warehouse (
    sku_id    bigint PRIMARY KEY,
    available bigint NOT NULL CHECK (available >= 0)
);
-- Each sale's quota, and the number of its orders that are not cancelled.
CREATE TABLE sale_items (
    activity_id bigint,
    sku_id      bigint,
    quota       bigint NOT NULL,
    sold        bigint NOT NULL DEFAULT 0,
    PRIMARY KEY (activity_id, sku_id)
);
GRANT SELECT, INSERT, UPDATE ON orders, warehouse, sale_items TO shop_app;
