SELECT promotion_id AS activity_id, sku_id, stock_count AS free FROM seckill_goods
