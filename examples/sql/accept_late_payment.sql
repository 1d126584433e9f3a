-- Reactivates a cancelled order that was paid after all. If it returns false, nothing has changed: refund the payment.
CREATE OR REPLACE FUNCTION accept_late_payment(order_id bigint) RETURNS boolean LANGUAGE plpgsql AS $$
DECLARE
    revived orders;
    units   bigint;
BEGIN
    UPDATE orders SET status = 'paid' WHERE id = order_id AND status = 'cancelled' RETURNING * INTO revived;
    IF NOT FOUND THEN
        RETURN EXISTS (SELECT FROM orders WHERE id = order_id); -- a repeated call
    END IF;

    -- STRICT raises no_data_found if there is no room.
    UPDATE sale_items SET sold = sold + 1
    WHERE activity_id = revived.activity_id AND sku_id = revived.sku_id AND sold < quota RETURNING sold INTO STRICT units;
    UPDATE warehouse SET available = available - 1 WHERE sku_id = revived.sku_id AND available > 0 RETURNING available INTO STRICT units;
    RETURN true;
EXCEPTION WHEN no_data_found OR unique_violation THEN -- the latter if the buyer has ordered again
    RETURN false;
END $$;
