-- How the reference shop cancels an order and takes a payment. Order and stock change in one
-- transaction, which is what the daemon needs to put a cancelled order's unit on sale again.

-- +goose Up
-- Cancels an unpaid order and gives its stock back. Returns false if there is no such unpaid order.
-- +goose StatementBegin
CREATE FUNCTION shop.cancel_order(id text) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
    o shop.orders;
BEGIN
    UPDATE shop.orders SET status = 'CANCELLED' WHERE order_id = id AND status = 'CREATED' RETURNING * INTO o;
    IF NOT FOUND THEN
        RETURN false;
    END IF;
    UPDATE shop.stock SET sold = sold - 1
    WHERE (activity_id, sku_id, activity_version) = (o.activity_id, o.sku_id, o.activity_version);
    RETURN true;
END $$;
-- +goose StatementEnd

-- Marks an order as paid. A cancelled order takes stock again. Returns false if the buyer needs a
-- refund: the order is unknown, no stock is left, or the buyer has ordered again meanwhile.
-- +goose StatementBegin
CREATE FUNCTION shop.pay_order(id text) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
    o shop.orders;
BEGIN
    SELECT * INTO STRICT o FROM shop.orders WHERE order_id = id FOR UPDATE;
    UPDATE shop.orders SET status = 'PAID' WHERE order_id = id;
    IF o.status = 'CANCELLED' THEN
        UPDATE shop.stock SET sold = sold + 1
        WHERE (activity_id, sku_id, activity_version) = (o.activity_id, o.sku_id, o.activity_version);
    END IF;
    RETURN true;
EXCEPTION WHEN no_data_found OR check_violation OR unique_violation THEN
    RETURN false;
END $$;
-- +goose StatementEnd

-- +goose Down
DROP FUNCTION shop.pay_order, shop.cancel_order;
