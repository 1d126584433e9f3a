-- Until step 16 the trigger kept the padding of character(n) columns, which the
-- view drops. Where no order table has such a column, no claim is read.

-- +goose Up
-- +goose StatementBegin
DO $$
DECLARE
    padded text[];
BEGIN
    -- A domain has the output function of its base type.
    SELECT array_agg(m.key) INTO padded
    FROM seckill.order_table AS o
    CROSS JOIN LATERAL jsonb_each_text(o.columns || jsonb_build_object('reservation_id', o.reservation_column, 'order_id', o.order_column)) AS m
    JOIN pg_attribute AS a ON a.attrelid = o.relation AND a.attname = m.value
    JOIN pg_type AS t ON t.oid = a.atttypid AND t.typoutput = 'bpcharout'::regproc;
    IF padded IS NULL THEN
        RETURN;
    END IF;
    -- The guard lets no UPDATE do this, and disabling it would block every order
    -- meanwhile. A claim that has the trimmed id already stays in force.
    PERFORM set_config('seckill.purging', 'on', true);
    WITH taken AS (
        DELETE FROM seckill.reservation_claim AS c
        WHERE c.outcome = 'ORDER' AND EXISTS (SELECT FROM unnest(padded) AS field WHERE to_jsonb(c) ->> field LIKE '% ')
        RETURNING c AS claim
    )
    INSERT INTO seckill.reservation_claim
    SELECT trimmed.*
    FROM taken CROSS JOIN LATERAL jsonb_populate_record(claim,
        (SELECT jsonb_object_agg(field, rtrim(to_jsonb(claim) ->> field)) FROM unnest(padded) AS field)) AS trimmed
    WHERE trimmed.reservation_id <> ''
    ON CONFLICT (reservation_id) DO NOTHING;
    PERFORM set_config('seckill.purging', 'off', true);
END $$;
-- +goose StatementEnd

-- +goose Down
-- Trimmed claims are right for every earlier step too.
