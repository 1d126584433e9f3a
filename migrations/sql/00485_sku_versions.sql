-- In Redis, an expired sale looks like a lost one. Gateways ask the registry which it is.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

-- The newest versions of a SKU, for lookups. Gateways have no role of ours, so whoever may use the schema may call it.
-- +goose StatementBegin
CREATE FUNCTION seckill.sku_versions(activity text, sku text) RETURNS TABLE (version bigint, buckets bigint, retention_until timestamptz)
LANGUAGE plpgsql STABLE SECURITY DEFINER SET search_path = seckill, pg_temp SET jit = off AS $$
BEGIN
    RETURN QUERY SELECT a.activity_version, a.buckets, s.retention_until
    FROM scope_allocation AS a JOIN scope AS s USING (activity_id, sku_id, activity_version)
    WHERE a.activity_id = activity AND a.sku_id = sku AND s.bucket_id = 0
    ORDER BY a.activity_version DESC LIMIT 100;
END $$;
-- +goose StatementEnd
GRANT EXECUTE ON FUNCTION seckill.sku_versions(text, text) TO PUBLIC;

-- +goose Down
DROP FUNCTION seckill.sku_versions(text, text);
