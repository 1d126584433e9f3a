-- The order trigger reads only the columns that were named for it, knows a
-- table's placeholder, and follows an order that gets another number. Triggers
-- that are installed already call the same function.
--
-- Helpers that only our own functions may call use their caller's search_path:
-- setting it again would cost every order time.

-- +goose Up

-- Whether this is a worker of a logical subscription. A session that only sets
-- session_replication_role is not.
-- +goose StatementBegin
CREATE FUNCTION seckill.applying_replication() RETURNS boolean
LANGUAGE plpgsql STABLE SET search_path = seckill, pg_temp AS $$
BEGIN
    IF current_setting('session_replication_role') <> 'replica' THEN
        RETURN false;
    END IF;
    RETURN EXISTS (SELECT FROM pg_stat_subscription WHERE pid = pg_backend_pid());
END $$;
-- +goose StatementEnd

-- Whether this worker of a subscription may leave an order's claim to replication.
-- It may if its own subscription carries the claims, also during the first copy.
-- Another enabled one may have another publisher, so it counts only once the claim
-- is here. That claim may be ahead and name a later number of the order.
-- +goose StatementBegin
CREATE FUNCTION seckill.claim_is_replicated(reservation text) RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
    RETURN EXISTS (
        SELECT FROM pg_stat_subscription AS worker, pg_subscription_rel AS r JOIN pg_subscription AS s ON s.oid = r.srsubid
        WHERE worker.pid = pg_backend_pid() AND r.srrelid = 'seckill.reservation_claim'::regclass
          AND (s.oid = worker.subid
               OR s.subenabled AND EXISTS (SELECT FROM reservation_claim WHERE reservation_id = reservation COLLATE "C" AND outcome = 'ORDER')));
END $$;
-- +goose StatementEnd

-- What a claim decided never changes. What it left open may be completed, and
-- its order number follows the order through renumber_claim().
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.guard_claim() RETURNS trigger
LANGUAGE plpgsql SET search_path = seckill, pg_temp AS $$
BEGIN
    IF TG_OP = 'TRUNCATE' THEN
        RAISE EXCEPTION 'seckill.reservation_claim may not be truncated: use seckill.purge_claims()'
            USING ERRCODE = 'restrict_violation';
    END IF;
    IF TG_OP = 'DELETE' THEN
        IF current_setting('seckill.purging', true) = 'on' OR applying_replication() THEN
            RETURN OLD;
        END IF;
        RAISE EXCEPTION 'the claim of reservation % may be deleted by seckill.purge_claims() alone', OLD.reservation_id
            USING ERRCODE = 'restrict_violation';
    END IF;
    IF applying_replication() THEN
        RETURN NEW; -- the publisher's guard has passed it
    END IF;
    IF (NEW.reservation_id, NEW.outcome, NEW.reason, NEW.claimed_by, NEW.claimed_at) IS DISTINCT FROM
       (OLD.reservation_id, OLD.outcome, OLD.reason, OLD.claimed_by, OLD.claimed_at)
       OR NEW.order_id IS DISTINCT FROM coalesce(OLD.order_id, NEW.order_id)
          AND current_setting('seckill.renumbering', true) IS DISTINCT FROM 'on'
       OR NEW.activity_id IS DISTINCT FROM coalesce(OLD.activity_id, NEW.activity_id)
       OR NEW.sku_id IS DISTINCT FROM coalesce(OLD.sku_id, NEW.sku_id)
       OR NEW.activity_version IS DISTINCT FROM coalesce(OLD.activity_version, NEW.activity_version)
       OR NEW.bucket_id IS DISTINCT FROM coalesce(OLD.bucket_id, NEW.bucket_id)
       OR NEW.user_id IS DISTINCT FROM coalesce(OLD.user_id, NEW.user_id) THEN
        RAISE EXCEPTION 'the claim of reservation % is final', OLD.reservation_id
            USING ERRCODE = 'restrict_violation';
    END IF;
    RETURN NEW;
END $$;
-- +goose StatementEnd

-- +goose StatementBegin
CREATE FUNCTION seckill.renumber_claim(reservation text, order_number text) RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    -- Not as a SET clause of the function, which takes a superuser to write.
    PERFORM set_config('seckill.renumbering', 'on', true);
    UPDATE reservation_claim SET order_id = order_number
    WHERE reservation_id = reservation COLLATE "C" AND outcome = 'ORDER' AND order_id IS DISTINCT FROM order_number;
    PERFORM set_config('seckill.renumbering', 'off', true);
END $$;
-- +goose StatementEnd

-- Gives each claim the one order number that the view shows under its
-- reservation, and replies the ids that it changed. The claims are locked before
-- the view is read, so a number that a trigger has just written is not undone. A
-- claim that the shop holds is left for the next time.
-- +goose StatementBegin
CREATE FUNCTION seckill.correct_order_numbers(reservation_ids text[]) RETURNS SETOF text
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off AS $$
DECLARE
    locked text[];
    shown  record;
BEGIN
    PERFORM commit_durably();
    locked := ARRAY(SELECT c.reservation_id FROM reservation_claim AS c
                    WHERE c.reservation_id = ANY (reservation_ids) AND c.outcome = 'ORDER' FOR UPDATE SKIP LOCKED);
    FOR shown IN
        SELECT c.reservation_id, o.order_id
        FROM (SELECT e.reservation_id, min(e.order_id COLLATE "C") AS order_id FROM order_evidence AS e
              WHERE e.reservation_id = ANY (locked) GROUP BY e.reservation_id HAVING count(DISTINCT e.order_id) = 1) AS o
        JOIN reservation_claim AS c ON c.reservation_id = o.reservation_id COLLATE "C"
        WHERE c.order_id IS DISTINCT FROM o.order_id
    LOOP
        PERFORM renumber_claim(shown.reservation_id, shown.order_id);
        RETURN NEXT shown.reservation_id;
    END LOOP;
END $$;
-- +goose StatementEnd

-- Makes the claim of an order that was just inserted, or refuses the order.
-- +goose StatementBegin
CREATE FUNCTION seckill.claim_order(claim seckill.reservation_claim) RETURNS void
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    in_force record := claim_once(claim);
BEGIN
    IF in_force.outcome <> 'ORDER' THEN
        RAISE EXCEPTION 'reservation % is %: no order can be created for it', claim.reservation_id, in_force.outcome
            USING ERRCODE = 'SK001', HINT = 'Create nothing, mark the reservation REJECTED and acknowledge the message.';
    END IF;
    IF in_force.order_id IS NULL THEN
        -- A claim that was made before the order had an id.
        UPDATE reservation_claim AS c
        SET order_id = claim.order_id,
            activity_id = coalesce(c.activity_id, claim.activity_id),
            sku_id = coalesce(c.sku_id, claim.sku_id),
            activity_version = coalesce(c.activity_version, claim.activity_version),
            bucket_id = coalesce(c.bucket_id, claim.bucket_id),
            user_id = coalesce(c.user_id, claim.user_id)
        WHERE c.reservation_id = claim.reservation_id AND c.order_id IS NULL;
        SELECT c.order_id INTO in_force.order_id FROM reservation_claim AS c WHERE c.reservation_id = claim.reservation_id;
    END IF;
    IF in_force.order_id IS DISTINCT FROM claim.order_id THEN
        RAISE EXCEPTION 'reservation % is claimed by another order', claim.reservation_id
            USING ERRCODE = 'SK002', DETAIL = format('It belongs to order %s, not to %s.', in_force.order_id, claim.order_id),
                  HINT = 'If this value stands for "no reservation", name it as "placeholder" in seckill.install_order_fence().';
    END IF;
END $$;
-- +goose StatementEnd

-- Some columns of a row, cast to text as the back-fill and the view cast them. No
-- other column is converted, so what those hold cannot fail an order. The first
-- column must exist: an order that cannot be read must not slip through. Each
-- other one is NULL if it is '' or was renamed.
-- +goose StatementBegin
CREATE FUNCTION seckill.column_texts(order_row anyelement, columns text[]) RETURNS text[]
LANGUAGE plpgsql STABLE AS $$
DECLARE
    one   text;
    casts text[];
    texts text[];
BEGIN
    FOREACH one IN ARRAY columns LOOP
        casts := casts || CASE WHEN one = '' THEN 'NULL' ELSE format('($1).%I::text COLLATE "C"', one) END;
    END LOOP;
    EXECUTE format('SELECT ARRAY[%s]', array_to_string(casts, ', ')) INTO texts USING order_row;
    RETURN texts;
EXCEPTION WHEN undefined_column THEN
    IF cardinality(columns) = 1 THEN
        RAISE EXCEPTION 'table % no longer has the column % of its order fence', pg_typeof(order_row), columns[1]
            USING ERRCODE = 'undefined_column', HINT = 'Run seckill.install_order_fence() again with the new names.';
    END IF;
    texts := column_texts(order_row, columns[1:1]);
    FOREACH one IN ARRAY columns[2:] LOOP
        BEGIN
            texts := texts || column_texts(order_row, ARRAY[one]);
        EXCEPTION WHEN undefined_column THEN
            texts := array_append(texts, NULL);
        END;
    END LOOP;
    RETURN texts;
END $$;
-- +goose StatementEnd

-- What is no number is left out: an order does not fail for it.
CREATE FUNCTION seckill.number_or_null(digits text) RETURNS bigint
LANGUAGE sql IMMUTABLE RETURN CASE WHEN length(digits) <= 18 AND digits ~ '^[0-9]+$' THEN digits::bigint END;

-- Runs on every order table, as its owner's trigger but with our rights: a
-- consumer needs none on schema seckill. TG_ARGV: the reservation and the order
-- column; the columns of activity, SKU, version, bucket and user, '' where there
-- is none; the placeholder, if the table has one.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.order_fence() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off AS $$
DECLARE
    placeholder  CONSTANT text := TG_ARGV[7];
    reservation  text;
    earlier      text;
    new_ids      text[]; -- the reservation and the order number
    old_ids      text[];
    mapped       text[];
    claim        reservation_claim;
BEGIN
    new_ids := column_texts(NEW, TG_ARGV[0:1]);
    reservation := nullif(nullif(new_ids[1], ''), placeholder);
    IF current_setting('session_replication_role') = 'replica' THEN
        IF claim_is_replicated(reservation) THEN
            RETURN NEW; -- the publisher has decided
        END IF;
    END IF;
    IF TG_OP = 'UPDATE' THEN
        old_ids := column_texts(OLD, TG_ARGV[0:1]);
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

    mapped := column_texts(NEW, TG_ARGV[1:6]);
    IF mapped[1] IS NULL THEN
        RAISE EXCEPTION 'the order of reservation % has no %', reservation, TG_ARGV[1]
            USING ERRCODE = 'not_null_violation',
                  HINT = 'Insert it with a temporary number, or name a column that is always set in seckill.install_order_fence().';
    END IF;
    claim.reservation_id := reservation;
    claim.outcome := 'ORDER';
    claim.order_id := mapped[1];
    claim.activity_id := mapped[2];
    claim.sku_id := mapped[3];
    claim.activity_version := number_or_null(mapped[4]);
    claim.bucket_id := number_or_null(mapped[5]);
    claim.user_id := mapped[6];
    PERFORM claim_order(claim);
    RETURN NEW;
END $$;
-- +goose StatementEnd

REVOKE EXECUTE ON FUNCTION seckill.renumber_claim, seckill.correct_order_numbers, seckill.claim_order, seckill.column_texts,
    seckill.number_or_null, seckill.claim_is_replicated FROM PUBLIC;
GRANT EXECUTE ON FUNCTION seckill.applying_replication TO PUBLIC;
GRANT EXECUTE ON FUNCTION seckill.correct_order_numbers TO seckill_daemon, seckill_operator;

-- +goose Down
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.order_fence() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off AS $$
DECLARE
    row_now      jsonb := to_jsonb(NEW);
    reservation  text;
    order_now    text;
    before       text;
    claim        reservation_claim;
    in_force     record;
BEGIN
    IF NOT row_now ?& TG_ARGV[0:1] THEN
        -- Renamed: an order that cannot be read must not slip through unfenced.
        RAISE EXCEPTION 'table %.% no longer has the columns % of its order fence', TG_TABLE_SCHEMA, TG_TABLE_NAME, TG_ARGV[0:1]
            USING ERRCODE = 'undefined_column', HINT = 'Run seckill.install_order_fence() again with the new names.';
    END IF;
    reservation := nullif(row_now ->> TG_ARGV[0], '');
    IF TG_OP = 'UPDATE' THEN
        before := nullif(to_jsonb(OLD) ->> TG_ARGV[0], '');
        IF before IS NOT NULL AND before IS DISTINCT FROM reservation THEN
            RAISE EXCEPTION 'reservation_id may not change: the order belongs to reservation %', before
                USING ERRCODE = 'SK003';
        END IF;
        IF TG_WHEN = 'BEFORE' OR before IS NOT NULL THEN
            RETURN NEW;
        END IF;
    END IF;
    IF reservation IS NULL THEN
        RETURN NULL; -- an order of something else than a flash sale
    END IF;
    order_now := row_now ->> TG_ARGV[1];
    IF order_now IS NULL THEN
        RAISE EXCEPTION 'the order of reservation % has no %', reservation, TG_ARGV[1]
            USING ERRCODE = 'not_null_violation';
    END IF;

    claim.reservation_id := reservation;
    claim.outcome := 'ORDER';
    claim.order_id := order_now;
    claim.activity_id := row_now ->> TG_ARGV[2];
    claim.sku_id := row_now ->> TG_ARGV[3];
    -- What is no number is left out: an order does not fail for it.
    claim.activity_version := substring(row_now ->> TG_ARGV[4] FROM '^[0-9]{1,18}$')::bigint;
    claim.bucket_id := substring(row_now ->> TG_ARGV[5] FROM '^[0-9]{1,18}$')::bigint;
    claim.user_id := row_now ->> TG_ARGV[6];
    in_force := claim_once(claim);
    IF in_force.outcome <> 'ORDER' THEN
        RAISE EXCEPTION 'reservation % is %: no order can be created for it', reservation, in_force.outcome
            USING ERRCODE = 'SK001', HINT = 'Create nothing, mark the reservation REJECTED and acknowledge the message.';
    END IF;
    IF in_force.order_id IS NULL THEN
        -- A claim that was made before the order had an id.
        UPDATE reservation_claim AS c
        SET order_id = order_now,
            activity_id = coalesce(c.activity_id, claim.activity_id),
            sku_id = coalesce(c.sku_id, claim.sku_id),
            activity_version = coalesce(c.activity_version, claim.activity_version),
            bucket_id = coalesce(c.bucket_id, claim.bucket_id),
            user_id = coalesce(c.user_id, claim.user_id)
        WHERE c.reservation_id = reservation AND c.order_id IS NULL;
        SELECT c.order_id INTO in_force.order_id FROM reservation_claim AS c WHERE c.reservation_id = reservation;
    END IF;
    IF in_force.order_id IS DISTINCT FROM order_now THEN
        RAISE EXCEPTION 'reservation % is claimed by another order', reservation
            USING ERRCODE = 'SK002', DETAIL = format('It belongs to order %s, not to %s.', in_force.order_id, order_now);
    END IF;
    RETURN NULL;
END $$;
-- +goose StatementEnd
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.guard_claim() RETURNS trigger
LANGUAGE plpgsql SET search_path = seckill, pg_temp AS $$
BEGIN
    IF TG_OP = 'DELETE' THEN
        IF current_setting('seckill.purging', true) IS DISTINCT FROM 'on' THEN
            RAISE EXCEPTION 'the claim of reservation % may be deleted by seckill.purge_claims() alone', OLD.reservation_id
                USING ERRCODE = 'restrict_violation';
        END IF;
        RETURN OLD;
    END IF;
    IF TG_OP = 'TRUNCATE' THEN
        RAISE EXCEPTION 'seckill.reservation_claim may not be truncated: use seckill.purge_claims()'
            USING ERRCODE = 'restrict_violation';
    END IF;
    IF (NEW.reservation_id, NEW.outcome, NEW.claimed_by, NEW.claimed_at) IS DISTINCT FROM
       (OLD.reservation_id, OLD.outcome, OLD.claimed_by, OLD.claimed_at)
       OR NEW.reason IS DISTINCT FROM OLD.reason
       OR NEW.order_id IS DISTINCT FROM coalesce(OLD.order_id, NEW.order_id)
       OR NEW.activity_id IS DISTINCT FROM coalesce(OLD.activity_id, NEW.activity_id)
       OR NEW.sku_id IS DISTINCT FROM coalesce(OLD.sku_id, NEW.sku_id)
       OR NEW.activity_version IS DISTINCT FROM coalesce(OLD.activity_version, NEW.activity_version)
       OR NEW.bucket_id IS DISTINCT FROM coalesce(OLD.bucket_id, NEW.bucket_id)
       OR NEW.user_id IS DISTINCT FROM coalesce(OLD.user_id, NEW.user_id) THEN
        RAISE EXCEPTION 'the claim of reservation % is final', OLD.reservation_id
            USING ERRCODE = 'restrict_violation';
    END IF;
    RETURN NEW;
END $$;
-- +goose StatementEnd
DROP FUNCTION seckill.number_or_null, seckill.column_texts, seckill.claim_order, seckill.correct_order_numbers,
    seckill.renumber_claim, seckill.claim_is_replicated, seckill.applying_replication;
