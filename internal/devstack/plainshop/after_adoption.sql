-- What the manual leaves to the shop after `adopt apply`: the gateway's privileges, and the stock view.
GRANT USAGE ON SCHEMA seckill TO plain_gateway;
GRANT SELECT ON seckill.reservation_claim, seckill.order_evidence TO plain_gateway;

GRANT SELECT ON stock TO seckill_owner;
SET LOCAL ROLE seckill_owner;
CREATE VIEW seckill.stock_evidence AS
    SELECT activity_id, sku_id, version AS activity_version, total, sold FROM public.stock;
GRANT SELECT ON seckill.stock_evidence TO seckill_daemon, seckill_operator;
