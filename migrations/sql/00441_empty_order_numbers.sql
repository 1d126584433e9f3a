-- Go and Django models save an unset order number as an empty string, so two such orders passed as one.
-- Existing claims keep their empty number: no new order matches it, whereas any order could take over a NULL.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.3.0';

-- What the claim names until the order has a number: its primary key. Otherwise two such orders would pass as one.
-- The prefix keeps one order's key apart from another's number.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.order_fence_key(order_row anyelement, relation oid, order_column text, reservation text) RETURNS text
LANGUAGE plpgsql STABLE AS $$
DECLARE
    key_columns CONSTANT text[] := ARRAY(
        SELECT a.attname::text FROM pg_constraint AS k JOIN pg_attribute AS a ON a.attrelid = k.conrelid AND a.attnum = ANY (k.conkey)
        WHERE k.conrelid = relation AND k.contype = 'p' ORDER BY array_position(k.conkey, a.attnum));
    -- The number comes first, so that this fails if its column is gone.
    texts CONSTANT text[] := column_texts(order_row, order_column || key_columns);
BEGIN
    IF cardinality(key_columns) = 0 AND texts[1] = '' THEN
        RETURN 'row-' || gen_random_uuid(); -- earlier releases accept this order, so it must not fail
    END IF;
    IF cardinality(key_columns) = 0 THEN
        RAISE EXCEPTION 'the order of reservation % has no %, and its table has no primary key', reservation, order_column
            USING ERRCODE = 'not_null_violation',
                  HINT = 'Add a primary key, insert the order with a temporary number, or name a column that is always set in seckill.install_order_fence().';
    END IF;
    RETURN 'pk-' || array_to_string(texts[2:], '-');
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
            ELSIF EXISTS (SELECT FROM pg_attribute WHERE attrelid = TG_RELID AND attname = TG_ARGV[1] AND attgenerated = 's') THEN
                -- A BEFORE trigger cannot see a generated number. The AFTER trigger fills it in, and must not leave NULL.
                PERFORM renumber_claim(reservation, CASE WHEN TG_WHEN = 'AFTER' THEN reservation END);
            END IF;
        END IF;
        RETURN NEW;
    END IF;
    IF reservation IS NULL OR TG_WHEN = 'BEFORE' THEN
        RETURN NEW;
    END IF;

    claim.reservation_id := reservation;
    claim.outcome := 'ORDER';
    claim.order_id := nullif(mapped[2], '');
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

-- An empty order number means "none yet", so that the order trigger can complete the claim. The caller gets it back unchanged.
-- The function is written in SQL because PL/pgSQL refuses an argument and a result column with the same name.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.claim_reservation(
    reservation_id text, order_id text DEFAULT NULL, scope text DEFAULT NULL, user_id text DEFAULT NULL)
RETURNS TABLE (outcome text, order_id text, won boolean)
LANGUAGE sql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off AS $$
    SELECT c.outcome, coalesce(c.order_id, CASE WHEN $2 = '' AND c.outcome = 'ORDER' THEN '' END), c.won
    FROM seckill.parse_scope($3) AS s,
         LATERAL seckill.claim_once(ROW($1, 'ORDER', s.activity_id, s.sku_id, s.activity_version, s.bucket_id,
                                        $4, nullif($2, ''), NULL, NULL, NULL)::seckill.reservation_claim) AS c
$$;
-- +goose StatementEnd

-- If the trigger is on order lines, `adopt apply` has generated a function that copies the number from the order's header.
-- It must use its own stand-in for an empty number too, or each line would count as a separate order.
-- The result also suits the previous schema, so a rollback keeps it.
-- +goose StatementBegin
DO $$
DECLARE
    installed CONSTANT text := pg_get_functiondef(to_regprocedure('seckill.fill_fence_columns()'));
    corrected CONSTANT text := regexp_replace(installed,
        '(NEW[.]seckill_order_id := coalesce[(])([(]SELECT .* LIMIT 1[)]), ', $new$\1nullif(\2, ''), $new$, 'n');
BEGIN
    IF corrected <> installed THEN
        EXECUTE corrected;
    END IF;
END $$;
-- +goose StatementEnd

-- +goose Down

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.claim_reservation(
    reservation_id text, order_id text DEFAULT NULL, scope text DEFAULT NULL, user_id text DEFAULT NULL)
RETURNS TABLE (outcome text, order_id text, won boolean)
LANGUAGE sql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off AS $$
    SELECT c.outcome, c.order_id, c.won
    FROM seckill.parse_scope($3) AS s,
         LATERAL seckill.claim_once(ROW($1, 'ORDER', s.activity_id, s.sku_id, s.activity_version, s.bucket_id,
                                        $4, $2, NULL, NULL, NULL)::seckill.reservation_claim) AS c
$$;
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
CREATE OR REPLACE FUNCTION seckill.order_fence_key(order_row anyelement, relation oid, order_column text, reservation text) RETURNS text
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
