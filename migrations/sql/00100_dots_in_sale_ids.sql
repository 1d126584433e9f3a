-- A shop's own scripts may use activity and SKU ids with dots.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.parse_scope(
    tag text, OUT activity_id text, OUT sku_id text, OUT activity_version bigint, OUT bucket_id bigint)
LANGUAGE plpgsql IMMUTABLE SET search_path = seckill, pg_temp AS $$
DECLARE
    part text[];
BEGIN
    IF tag IS NULL OR tag = '' THEN
        RETURN;
    END IF;
    -- A pattern with bounds such as {1,128} takes half a millisecond a row; this is run for every fence.
    part := regexp_match(tag, '^a:([A-Za-z0-9_.-]+):s:([A-Za-z0-9_.-]+):v:(0|[1-9][0-9]*):b:(0|[1-9][0-9]*)$');
    IF part IS NULL OR length(part[1]) > 128 OR length(part[2]) > 128 OR length(part[3]) > 16 OR length(part[4]) > 16 THEN
        RAISE EXCEPTION '% is not a scope: want a:<activity>:s:<sku>:v:<version>:b:<bucket>', quote_literal(left(tag, 80))
            USING ERRCODE = 'invalid_parameter_value';
    END IF;
    activity_id := part[1];
    sku_id := part[2];
    activity_version := part[3]::bigint;
    bucket_id := part[4]::bigint;
END $$;
-- +goose StatementEnd

-- +goose Down
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.parse_scope(
    tag text, OUT activity_id text, OUT sku_id text, OUT activity_version bigint, OUT bucket_id bigint)
LANGUAGE plpgsql IMMUTABLE SET search_path = seckill, pg_temp AS $$
DECLARE
    part text[];
BEGIN
    IF tag IS NULL OR tag = '' THEN
        RETURN;
    END IF;
    -- A pattern with bounds such as {1,128} takes half a millisecond a row; this is run for every fence.
    part := regexp_match(tag, '^a:([A-Za-z0-9_-]+):s:([A-Za-z0-9_-]+):v:(0|[1-9][0-9]*):b:(0|[1-9][0-9]*)$');
    IF part IS NULL OR length(part[1]) > 128 OR length(part[2]) > 128 OR length(part[3]) > 16 OR length(part[4]) > 16 THEN
        RAISE EXCEPTION '% is not a scope: want a:<activity>:s:<sku>:v:<version>:b:<bucket>', quote_literal(left(tag, 80))
            USING ERRCODE = 'invalid_parameter_value';
    END IF;
    activity_id := part[1];
    sku_id := part[2];
    activity_version := part[3]::bigint;
    bucket_id := part[4]::bigint;
END $$;
-- +goose StatementEnd
