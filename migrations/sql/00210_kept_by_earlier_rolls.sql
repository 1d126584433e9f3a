-- Earlier releases noted only in the audit trail how many units a roll of shop.stock left with the old version.
-- Worked out from the registry, that number is too small if the shop had raised its total, and the sale looks oversold.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';
UPDATE seckill.scope_allocation AS a SET kept = (l.detail ->> 'sold')::bigint
FROM seckill.audit_log AS l
WHERE a.moved_at IS NOT NULL AND a.kept IS NULL AND l.action = 'version_rolled'
  AND l.subject = 'a:' || a.activity_id || ':s:' || a.sku_id || ':v:' || a.activity_version;

-- +goose Down
-- The numbers stay true, so nothing is taken back.
