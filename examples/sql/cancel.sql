-- Cancels unpaid orders and restocks their units. Usage: psql -v unpaid_for='15 minutes' -f cancel.sql
WITH cancelled AS (
    UPDATE orders SET status = 'cancelled'
    WHERE status = 'new' AND reservation_id IS NOT NULL AND created_at < now() - :'unpaid_for'::interval
    RETURNING activity_id, sku_id)
UPDATE stock SET sold = sold - freed.units
FROM (SELECT activity_id, sku_id, count(*) AS units FROM cancelled GROUP BY activity_id, sku_id) AS freed
WHERE stock.activity_id = freed.activity_id AND stock.sku_id = freed.sku_id;
