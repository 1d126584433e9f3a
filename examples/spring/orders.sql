SELECT reservation_id, id AS order_id, request_id, promotion_id AS activity_id, seckill_sku_id AS sku_id, member_id AS user_id,
       create_time AS created_at, activity_version, NULL::bigint AS bucket_id,
       CASE WHEN status IN (0, 1, 2, 3) THEN true WHEN status = 4 THEN false END AS active
FROM oms_order
WHERE reservation_id IS NOT NULL
