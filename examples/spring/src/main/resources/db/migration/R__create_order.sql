CREATE OR REPLACE FUNCTION create_order(message jsonb) RETURNS void LANGUAGE plpgsql AS $$
DECLARE
    promotion bigint := message ->> 'activity_id';
    sku       bigint := message ->> 'sku_id';
    header    bigint;
    remaining integer;
BEGIN
    INSERT INTO oms_order (promotion_id, seckill_sku_id, member_id, reservation_id, request_id, activity_version)
    VALUES (promotion, sku, (message ->> 'user_id')::bigint, message ->> 'reservation_id',
            message ->> 'request_id', (message ->> 'activity_version')::bigint)
    ON CONFLICT (promotion_id, seckill_sku_id, member_id) WHERE status <> 4 AND reservation_id IS NOT NULL DO NOTHING
    RETURNING id INTO header;
    IF NOT FOUND THEN
        PERFORM seckill.refuse('already_ordered');
    END IF;

    INSERT INTO oms_order_item (order_id, sku_id, quantity) VALUES (header, sku, 1);

    UPDATE seckill_goods SET stock_count = stock_count - 1 WHERE promotion_id = promotion AND sku_id = sku AND stock_count > 0;
    IF NOT FOUND THEN
        -- STRICT makes a missing row an error, so that the message is retried.
        SELECT stock_count INTO STRICT remaining FROM seckill_goods WHERE promotion_id = promotion AND sku_id = sku;
        PERFORM seckill.refuse('out_of_stock');
    END IF;
END $$;
