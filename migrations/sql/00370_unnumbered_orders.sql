-- ORMs often insert an order and number it in the next statement. The order trigger no longer refuses that insert.
-- This step touches no order table.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

-- What the claim names until the order has a number: its primary key. With NULL, two such orders would pass as one.
-- The prefix keeps one order's key apart from another's number.
-- +goose StatementBegin
CREATE FUNCTION seckill.order_fence_key(order_row anyelement, relation oid, order_column text, reservation text) RETURNS text
LANGUAGE plpgsql STABLE AS $$
DECLARE
    key_columns CONSTANT text[] := ARRAY(
        SELECT a.attname::text FROM pg_constraint AS k JOIN pg_attribute AS a ON a.attrelid = k.conrelid AND a.attnum = ANY (k.conkey)
        WHERE k.conrelid = relation AND k.contype = 'p' ORDER BY array_position(k.conkey, a.attnum));
    -- The number comes first, so that this fails if its column is gone.
    texts CONSTANT text[] := column_texts(order_row, order_column || key_columns);
BEGIN
    IF cardinality(key_columns) = 0 THEN
        RAISE EXCEPTION 'the order of reservation % has no %, and its table has no primary key', reservation, order_column
            USING ERRCODE = 'not_null_violation',
                  HINT = 'Add a primary key, insert the order with a temporary number, or name a column that is always set in seckill.install_order_fence().';
    END IF;
    RETURN 'pk-' || array_to_string(texts[2:], '-');
END $$;
-- +goose StatementEnd
REVOKE EXECUTE ON FUNCTION seckill.order_fence_key FROM PUBLIC;

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.order_fence() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off AS $$
DECLARE
    placeholder  CONSTANT text := TG_ARGV[7];
    reservation  text;
    earlier      text;
    mapped       CONSTANT text[] := order_columns(NEW, TG_ARGV[0:6]);
    new_ids      CONSTANT text[] := mapped[1:2]; -- the reservation and the order number
    old_ids      text[];
    claim        reservation_claim;
BEGIN
    reservation := nullif(nullif(new_ids[1], ''), placeholder);
    IF current_setting('session_replication_role') = 'replica' THEN
        IF claim_is_replicated(reservation) THEN
            RETURN NEW; -- the publisher has decided
        END IF;
    END IF;
    IF TG_OP = 'UPDATE' THEN
        old_ids := (order_columns(OLD, TG_ARGV[0:6]))[1:2];
        earlier := nullif(nullif(old_ids[1], ''), placeholder);
    END IF;

    IF earlier IS NOT NULL THEN
        IF earlier IS DISTINCT FROM reservation THEN
            RAISE EXCEPTION 'reservation_id may not change: the order belongs to reservation %', earlier
                USING ERRCODE = 'SK003';
        END IF;
        -- A row that moves to another partition arrives there as an INSERT, so
        -- in a partition the claim must follow before the row does.
        IF (TG_WHEN = 'AFTER' AND new_ids <> old_ids) OR pg_partition_root(TG_RELID) IS NOT NULL THEN
            IF new_ids[2] IS NOT NULL THEN
                PERFORM renumber_claim(reservation, new_ids[2]);
            ELSIF TG_WHEN = 'BEFORE' AND EXISTS (SELECT FROM pg_attribute
                                                 WHERE attrelid = TG_RELID AND attname = TG_ARGV[1] AND attgenerated = 's') THEN
                PERFORM renumber_claim(reservation, NULL); -- not computed yet: the AFTER trigger fills it in
            END IF;
        END IF;
        RETURN NEW;
    END IF;
    IF reservation IS NULL OR TG_WHEN = 'BEFORE' THEN
        RETURN NEW;
    END IF;

    claim.reservation_id := reservation;
    claim.outcome := 'ORDER';
    claim.order_id := mapped[2];
    IF claim.order_id IS NULL THEN
        claim.order_id := order_fence_key(NEW, TG_RELID, TG_ARGV[1], reservation);
    END IF;
    claim.activity_id := mapped[3];
    claim.sku_id := mapped[4];
    claim.activity_version := number_or_null(mapped[5]);
    claim.bucket_id := number_or_null(mapped[6]);
    claim.user_id := mapped[7];
    PERFORM claim_order(claim);
    RETURN NEW;
END $$;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.claim_existing_orders("table" regclass, orders jsonb, last_position text, done boolean) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off AS $$
#variable_conflict use_column
BEGIN
    PERFORM commit_durably();
    INSERT INTO reservation_claim AS c (reservation_id, outcome, activity_id, sku_id, activity_version, bucket_id, user_id, order_id, reason)
    SELECT o.reservation_id, 'ORDER', o.activity_id, o.sku_id, v.version, substring(o.bucket_id FROM '^[0-9]{1,18}$')::bigint,
           o.user_id, coalesce(o.order_id, o.reservation_id), 'existing_order' -- a second order could take over a claim with NULL
    FROM jsonb_to_recordset(orders) AS o (reservation_id text, order_id text, activity_id text, sku_id text,
                                          activity_version text, bucket_id text, user_id text)
    CROSS JOIN LATERAL (SELECT substring(o.activity_version FROM '^[0-9]{1,18}$')::bigint) AS v (version)
    WHERE NOT EXISTS (SELECT FROM scope AS s
                      WHERE s.activity_id = o.activity_id AND s.sku_id = o.sku_id AND s.activity_version = v.version
                      HAVING bool_and(s.state = 'CLOSED' AND s.retention_until < clock_timestamp()))
    ORDER BY o.reservation_id COLLATE "C", o.order_id
    ON CONFLICT (reservation_id) DO NOTHING;
    UPDATE order_table SET
        backfill_position = coalesce(last_position, backfill_position),
        backfilled_rows = backfilled_rows + jsonb_array_length(orders),
        backfilled_at = CASE WHEN done THEN clock_timestamp() END
    WHERE relation = "table";
END $$;
-- +goose StatementEnd

-- +goose Down

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.claim_existing_orders("table" regclass, orders jsonb, last_position text, done boolean) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off AS $$
#variable_conflict use_column
BEGIN
    PERFORM commit_durably();
    INSERT INTO reservation_claim AS c (reservation_id, outcome, activity_id, sku_id, activity_version, bucket_id, user_id, order_id, reason)
    SELECT o.reservation_id, 'ORDER', o.activity_id, o.sku_id, v.version, substring(o.bucket_id FROM '^[0-9]{1,18}$')::bigint,
           o.user_id, o.order_id, 'existing_order'
    FROM jsonb_to_recordset(orders) AS o (reservation_id text, order_id text, activity_id text, sku_id text,
                                          activity_version text, bucket_id text, user_id text)
    CROSS JOIN LATERAL (SELECT substring(o.activity_version FROM '^[0-9]{1,18}$')::bigint) AS v (version)
    WHERE NOT EXISTS (SELECT FROM scope AS s
                      WHERE s.activity_id = o.activity_id AND s.sku_id = o.sku_id AND s.activity_version = v.version
                      HAVING bool_and(s.state = 'CLOSED' AND s.retention_until < clock_timestamp()))
    ORDER BY o.reservation_id COLLATE "C", o.order_id
    ON CONFLICT (reservation_id) DO NOTHING;
    UPDATE order_table SET
        backfill_position = coalesce(last_position, backfill_position),
        backfilled_rows = backfilled_rows + jsonb_array_length(orders),
        backfilled_at = CASE WHEN done THEN clock_timestamp() END
    WHERE relation = "table";
END $$;
-- +goose StatementEnd
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.order_fence() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off AS $$
DECLARE
    placeholder  CONSTANT text := TG_ARGV[7];
    reservation  text;
    earlier      text;
    mapped       CONSTANT text[] := order_columns(NEW, TG_ARGV[0:6]);
    new_ids      CONSTANT text[] := mapped[1:2]; -- the reservation and the order number
    old_ids      text[];
    claim        reservation_claim;
BEGIN
    reservation := nullif(nullif(new_ids[1], ''), placeholder);
    IF current_setting('session_replication_role') = 'replica' THEN
        IF claim_is_replicated(reservation) THEN
            RETURN NEW; -- the publisher has decided
        END IF;
    END IF;
    IF TG_OP = 'UPDATE' THEN
        old_ids := (order_columns(OLD, TG_ARGV[0:6]))[1:2];
        earlier := nullif(nullif(old_ids[1], ''), placeholder);
    END IF;

    IF earlier IS NOT NULL THEN
        IF earlier IS DISTINCT FROM reservation THEN
            RAISE EXCEPTION 'reservation_id may not change: the order belongs to reservation %', earlier
                USING ERRCODE = 'SK003';
        END IF;
        -- A row that moves to another partition arrives there as an INSERT, so
        -- in a partition the claim must follow before the row does.
        IF (TG_WHEN = 'AFTER' AND new_ids <> old_ids) OR pg_partition_root(TG_RELID) IS NOT NULL THEN
            IF new_ids[2] IS NOT NULL THEN
                PERFORM renumber_claim(reservation, new_ids[2]);
            ELSIF TG_WHEN = 'BEFORE' AND EXISTS (SELECT FROM pg_attribute
                                                 WHERE attrelid = TG_RELID AND attname = TG_ARGV[1] AND attgenerated = 's') THEN
                PERFORM renumber_claim(reservation, NULL); -- not computed yet: the AFTER trigger fills it in
            END IF;
        END IF;
        RETURN NEW;
    END IF;
    IF reservation IS NULL OR TG_WHEN = 'BEFORE' THEN
        RETURN NEW;
    END IF;

    IF mapped[2] IS NULL THEN
        PERFORM column_texts(NEW, TG_ARGV[1:1]); -- which fails if the column is gone
        RAISE EXCEPTION 'the order of reservation % has no %', reservation, TG_ARGV[1]
            USING ERRCODE = 'not_null_violation',
                  HINT = 'Insert it with a temporary number, or name a column that is always set in seckill.install_order_fence().';
    END IF;
    claim.reservation_id := reservation;
    claim.outcome := 'ORDER';
    claim.order_id := mapped[2];
    claim.activity_id := mapped[3];
    claim.sku_id := mapped[4];
    claim.activity_version := number_or_null(mapped[5]);
    claim.bucket_id := number_or_null(mapped[6]);
    claim.user_id := mapped[7];
    PERFORM claim_order(claim);
    RETURN NEW;
END $$;
-- +goose StatementEnd
DROP FUNCTION seckill.order_fence_key;
