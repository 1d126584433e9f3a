-- Cancels unpaid orders and restocks their units. Usage: psql -v unpaid_for='15 minutes' -f cancel.sql
-- It locks sale_items before warehouse, as create_order does. Every cancelled order needs its row in sale_items.
WITH cancelled AS (
    UPDATE orders SET status = 'cancelled'
    WHERE status = 'new' AND reservation_id IS NOT NULL AND created_at < now() - :'unpaid_for'::interval
    RETURNING activity_id, sku_id
), uncounted AS (
    UPDATE sale_items AS i SET sold = sold - freed.units
    FROM (SELECT activity_id, sku_id, count(*) AS units FROM cancelled GROUP BY activity_id, sku_id) AS freed
    WHERE i.activity_id = freed.activity_id AND i.sku_id = freed.sku_id
    RETURNING i.sku_id, freed.units
)
UPDATE warehouse AS w SET available = available + freed.units
FROM (SELECT sku_id, sum(units) AS units FROM uncounted GROUP BY sku_id) AS freed
WHERE w.sku_id = freed.sku_id;
