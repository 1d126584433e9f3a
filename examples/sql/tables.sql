-- The tables that docs/adopt/first-purchase.md starts from.
CREATE TABLE orders (
    id          bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
    activity_id bigint NOT NULL,
    sku_id      bigint NOT NULL,
    user_id     bigint NOT NULL,
    status      text NOT NULL DEFAULT 'new',
    created_at  timestamptz NOT NULL DEFAULT now()
);
CREATE TABLE stock (
    activity_id bigint,
    sku_id      bigint,
    total       bigint NOT NULL,
    sold        bigint NOT NULL DEFAULT 0,
    PRIMARY KEY (activity_id, sku_id)
);
GRANT SELECT, INSERT, UPDATE ON orders, stock TO shop_app;
