-- What the manual leaves to the shop after `adopt apply`: the gateway's privileges, and the stock view.
GRANT USAGE ON SCHEMA seckill TO plain_gateway;
GRANT SELECT ON seckill.reservation_claim, seckill.order_evidence TO plain_gateway;

GRANT SELECT ON stock TO seckill_owner;
SET LOCAL ROLE seckill_owner;
CREATE VIEW seckill.stock_evidence AS
    SELECT s.activity_id, s.sku_id, s.total, s.sold,
           (SELECT max(v.activity_version) FROM seckill.scope_allocation AS v
            WHERE v.activity_id = s.activity_id::text AND v.sku_id = s.sku_id::text) AS activity_version
    FROM public.stock AS s;
GRANT SELECT ON seckill.stock_evidence TO seckill_daemon, seckill_operator;
