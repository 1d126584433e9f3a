CREATE UNIQUE INDEX CONCURRENTLY oms_order_one_active ON oms_order (promotion_id, seckill_sku_id, member_id)
    WHERE status <> 4 AND reservation_id IS NOT NULL;
