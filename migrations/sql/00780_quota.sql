-- No new order commits while its version has as many active orders as its quota, whatever Redis has lost.
--
-- A durable counter would miss cancellations and late payments, so the order view is counted, once a second at most. The room
-- that a count finds is held in escrow: each session takes a share of it, and its orders then lock only that share.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.11.0';

SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.reservation_claim', 'seckill.scope_allocation', 'seckill.scope', 'seckill.server_identity');

ALTER TABLE seckill.scope_allocation ADD COLUMN quota_unknown boolean NOT NULL DEFAULT false;
COMMENT ON COLUMN seckill.scope_allocation.quota_unknown IS 'Redis has units that the journal may have lost, so no order is refused.';
-- The daemon looks for them every few seconds, among all past sales.
CREATE INDEX scope_allocation_unknown ON seckill.scope_allocation (activity_id) WHERE quota_unknown;
ALTER TABLE seckill.server_identity ADD COLUMN acted_at timestamptz;
COMMENT ON COLUMN seckill.server_identity.acted_at IS 'The last check by a daemon in act mode.';

-- These tables are caches. They are unlogged, so a promotion empties them.
CREATE UNLOGGED TABLE seckill.quota_count (
    activity_id text COLLATE "C" NOT NULL,
    sku_id      text COLLATE "C" NOT NULL,
    versions    bigint[],
    room        bigint NOT NULL DEFAULT 0,
    valid_until timestamptz NOT NULL DEFAULT 'epoch',
    PRIMARY KEY (activity_id, sku_id)
) WITH (fillfactor = 20);
COMMENT ON TABLE seckill.quota_count IS 'Unlogged. The room that a SKU''s last count found, less what has been shared out. Its row lock guards counting and sharing.';

CREATE UNLOGGED TABLE seckill.quota_share (
    backend_pid      integer NOT NULL,
    activity_id      text COLLATE "C" NOT NULL,
    sku_id           text COLLATE "C" NOT NULL,
    activity_version bigint NOT NULL,
    room             bigint NOT NULL,
    valid_until      timestamptz NOT NULL,
    admitted_in      xid8 NOT NULL,
    admitted         bigint NOT NULL,
    PRIMARY KEY (activity_id, sku_id, activity_version, backend_pid)
) WITH (fillfactor = 20);
COMMENT ON TABLE seckill.quota_share IS 'Unlogged. The orders that a session may still create without waiting for another.';
COMMENT ON COLUMN seckill.quota_share.activity_version IS '-1 for orders without a version.';
COMMENT ON COLUMN seckill.quota_share.admitted IS 'How many new orders of the transaction admitted_in have passed.';

-- Sequences, because the order that writes them rolls back. They are logged, because a promotion soon after the creation of an
-- unlogged sequence corrupts it (PostgreSQL 15). The first two remember one sale, so refusals in several take a count each.
CREATE SEQUENCE seckill.last_full_sale MINVALUE -9223372036854775808;
CREATE SEQUENCE seckill.last_full_orders MINVALUE -9223372036854775808;
CREATE SEQUENCE seckill.orders_held_since MINVALUE -9223372036854775808;
COMMENT ON SEQUENCE seckill.orders_held_since IS 'A hash of the server and its timeline in the upper 32 bits, and Unix time in the lower.';

-- The figures of a version's quota. units is what its buckets were given, and withheld what it keeps off sale. kept is what
-- stays with a rolled version, and NULL for any other. The planner inlines this, and computes only the columns that are used.
--
-- Journal rows of the kind followed count from the highest sum that they ever reached, since an operator has put all up to
-- there on sale. A stored roll may lack kept. That is then the total that it expected in the shop's row, less the successor's units.
-- +goose StatementBegin
CREATE FUNCTION seckill.quota_of(a seckill.scope_allocation) RETURNS TABLE (quota bigint, units bigint, withheld bigint, kept bigint)
LANGUAGE sql STABLE AS $$
    SELECT coalesce(r.kept, v.units + v.withheld), v.units, v.withheld, r.kept
    FROM (
        SELECT coalesce(a.allocated, a.total) + (
                   SELECT sum(b.added - b.withdrawn)::bigint FROM seckill.scope AS b
                   WHERE (b.activity_id, b.sku_id, b.activity_version) = (a.activity_id, a.sku_id, a.activity_version)) AS units,
               (SELECT (greatest(max(j.so_far) FILTER (WHERE j.kind = 'followed'), 0) - coalesce(sum(j.amount), 0))::bigint
                FROM (SELECT s.kind, s.amount, sum(s.amount) OVER (PARTITION BY s.kind ORDER BY s.created_at) AS so_far
                      FROM seckill.stock_supply AS s
                      WHERE a.allocated IS NOT NULL AND s.kind IN ('withheld', 'followed')
                        AND (s.activity_id, s.sku_id, s.activity_version) = (a.activity_id, a.sku_id, a.activity_version)) AS j) AS withheld
    ) AS v, LATERAL (
        SELECT CASE WHEN a.moved_at IS NOT NULL THEN coalesce(a.kept, greatest(0, v.units + a.withheld + a.total_offset - (
                   SELECT coalesce(n.allocated, n.total) FROM seckill.scope_allocation AS n
                   WHERE (n.activity_id, n.sku_id, n.activity_version) = (a.activity_id, a.sku_id, a.successor)))) END AS kept
    ) AS r
$$;
-- +goose StatementEnd

-- The versions that can get an order now, and since when no other can. An order without a version belongs to one of them.
-- The ten minutes before a start allow for clock skew.
-- +goose StatementBegin
CREATE FUNCTION seckill.quota_candidates(activity text, sku text, OUT versions bigint[], OUT since timestamptz)
LANGUAGE plpgsql STABLE AS $$
BEGIN
    SELECT array_agg(v.number ORDER BY v.number) FILTER (WHERE v.over_at > clock_timestamp()),
           greatest(min(v.created_at), max(v.over_at) FILTER (WHERE v.over_at <= clock_timestamp()))
    INTO versions, since
    FROM (SELECT s.activity_version AS number, min(s.created_at) AS created_at, max(least(s.drained_at, s.retention_until)) AS over_at
          FROM scope AS s WHERE s.activity_id = activity AND s.sku_id = sku
          GROUP BY s.activity_version HAVING min(s.starts_at) < clock_timestamp() + interval '10 min') AS v;
END $$;
-- +goose StatementEnd

-- The quota of these versions together, or NULL if one of them has none. The shop's own tool may restock an imported version.
-- +goose StatementBegin
CREATE FUNCTION seckill.enforced_quota(activity text, sku text, versions bigint[]) RETURNS bigint
LANGUAGE plpgsql STABLE AS $$
DECLARE
    version    bigint;
    allocation seckill.scope_allocation;
    buckets    record;
    total      bigint;
BEGIN
    FOREACH version IN ARRAY coalesce(versions, '{}') LOOP
        SELECT * INTO allocation FROM scope_allocation AS a WHERE (a.activity_id, a.sku_id, a.activity_version) = (activity, sku, version);
        IF NOT FOUND OR allocation.quota_unknown THEN
            RETURN NULL;
        END IF;

        SELECT bool_or(s.imported) AS imported, max(s.retention_until) > clock_timestamp() AS retained INTO buckets
        FROM scope AS s WHERE (s.activity_id, s.sku_id, s.activity_version) = (activity, sku, version);
        IF (buckets.retained AND NOT buckets.imported) IS NOT TRUE THEN
            RETURN NULL;
        END IF;

        total := coalesce(total, 0) + (SELECT q.quota FROM quota_of(allocation) AS q);
    END LOOP;

    RETURN total;
END $$;
-- +goose StatementEnd

-- Whether PostgreSQL was promoted or restored, and the daemon has yet to compare it with Redis.
-- +goose StatementBegin
CREATE FUNCTION seckill.server_awaits_comparison() RETURNS boolean
LANGUAGE plpgsql STABLE AS $$
BEGIN
    RETURN EXISTS (SELECT FROM manual_task WHERE kind = 'postgres_changed' AND state IN ('open', 'approved'))
        OR EXISTS (SELECT FROM server_identity AS i
                   WHERE i.timeline <> (wal_state()).timeline OR i.system_identifier <> (pg_control_system()).system_identifier
                      OR i.database_oid <> (SELECT oid FROM pg_database WHERE datname = current_database()));
END $$;
-- +goose StatementEnd

-- The quota less the active orders, without the order of the reservation own. It is NULL where no quota is enforced.
-- Being STABLE, it reads both from its caller's snapshot.
--
-- A rough count takes every line that may be an order of these versions, so it can only admit. An exact one takes only the
-- orders that certainly have a unit of theirs, so it can refuse. The claim knows the SKU from before staff edited the order.
-- Both give the same fingerprint for the same quota and lines, and another one every ten seconds.
--
-- The lock timeout makes it yield to a schema change, which locks the view before the tables.
-- +goose StatementBegin
CREATE FUNCTION seckill.count_quota(activity text, sku text, versions bigint[], own text, exact boolean, OUT room bigint, OUT fingerprint bigint)
LANGUAGE plpgsql STABLE SET lock_timeout = '250ms' AS $$
DECLARE
    quota CONSTANT bigint := enforced_quota(activity, sku, versions);
    orders_hash numeric;
    candidates  record;
    versioned   text[];
    unversioned text[];
    since       timestamptz;
BEGIN
    IF quota IS NULL THEN
        RETURN;
    ELSIF NOT exact THEN
        SELECT quota - count(*), sum(hashtextextended(o.reservation_id COLLATE "C", 0)) INTO room, orders_hash
        FROM order_evidence AS o
        WHERE o.activity_id = activity AND o.sku_id = sku AND o.active AND o.reservation_id <> own
          AND (o.activity_version = ANY (versions) OR o.activity_version IS NULL);
    ELSE
        SELECT array_agg(DISTINCT o.reservation_id COLLATE "C") FILTER (WHERE o.activity_version IS NOT NULL),
               array_agg(o.reservation_id) FILTER (WHERE o.activity_version IS NULL), sum(hashtextextended(o.reservation_id COLLATE "C", 0))
        INTO versioned, unversioned, orders_hash
        FROM order_evidence AS o
        WHERE o.activity_id = activity AND o.sku_id = sku AND o.active AND o.reservation_id <> own
          AND (o.activity_version = ANY (versions) OR o.activity_version IS NULL);
    END IF;

    fingerprint := hashtextextended(concat_ws(':', activity, sku, versions, quota, orders_hash), extract(epoch FROM statement_timestamp())::bigint / 10);
    IF NOT exact THEN
        RETURN;
    END IF;

    IF unversioned IS NOT NULL THEN
        candidates := quota_candidates(activity, sku);
        since := CASE WHEN candidates.versions <@ versions THEN candidates.since END;
    END IF;

    -- A claim with a reason was backfilled, so its time is not the order's.
    room := quota - coalesce(cardinality(versioned), 0)
        + (SELECT count(*) FROM reservation_claim AS c WHERE c.reservation_id = ANY (versioned COLLATE "C")
           AND (c.activity_id <> activity OR c.sku_id <> sku OR c.activity_version <> ALL (versions)))
        - (SELECT count(*) FROM reservation_claim AS c WHERE c.reservation_id = ANY (unversioned COLLATE "C")
           AND (c.activity_id <> activity OR c.sku_id <> sku) IS NOT TRUE
           AND coalesce(c.activity_version = ANY (versions), c.reason IS NULL AND c.claimed_at >= since));

    -- One version's late payments take nothing from another's quota.
    IF cardinality(versions) > 1 THEN
        room := room - (SELECT sum(least(c.room, 0)) FROM unnest(versions) AS v, count_quota(activity, sku, ARRAY[v], own, true) AS c);
    END IF;
EXCEPTION WHEN lock_not_available OR transaction_rollback THEN
    RAISE;
WHEN OTHERS THEN
    RETURN; -- the view is suspended or broken, which must not stop the orders
END $$;
-- +goose StatementEnd

-- How many more orders the version takes now. It is below zero after late payments, and NULL where no quota is enforced.
-- +goose StatementBegin
CREATE FUNCTION seckill.quota_room(activity text, sku text, version bigint) RETURNS bigint
LANGUAGE sql STABLE SECURITY DEFINER SET search_path = seckill, pg_temp SET row_security = off SET enable_seqscan = off SET jit = off AS $$
    SELECT CASE WHEN NOT seckill.server_awaits_comparison() THEN (seckill.count_quota(activity, sku, ARRAY[version], '', true)).room END
$$;
-- +goose StatementEnd

-- After a promotion, a released reservation may have lost its claim, and would take the unit of a later winner. So new orders
-- fail until the daemon has fenced again. They wait only for a daemon that acted until the promotion, and for a minute at most.
-- A standby that has replayed no commit since its start knows only when it started.
-- +goose StatementBegin
CREATE FUNCTION seckill.hold_for_new_server() RETURNS void
LANGUAGE plpgsql VOLATILE SET enable_seqscan = off SET jit = off AS $$
DECLARE
    second CONSTANT bigint := floor(extract(epoch FROM clock_timestamp()));
    known  seckill.server_identity;
    server bigint;
    since  bigint;
BEGIN
    -- A service that shows no timeline may also reject the functions below.
    SELECT * INTO known FROM server_identity WHERE timeline <> 0 AND acted_at IS NOT NULL;
    IF NOT FOUND THEN
        RETURN;
    END IF;

    IF (known.acted_at > coalesce(pg_last_xact_replay_timestamp() - interval '30 s', pg_postmaster_start_time() - interval '5 min')
        AND known.system_identifier = (pg_control_system()).system_identifier
        AND (known.timeline < (wal_state()).timeline
             OR EXISTS (SELECT FROM manual_task WHERE kind = 'postgres_changed' AND cause = 'timeline_changed' AND state IN ('open', 'approved')))
    ) IS NOT TRUE THEN
        RETURN;
    END IF;

    server := hashtextextended(known.system_identifier::text, (wal_state()).timeline) >> 32 << 32;
    since := coalesce((SELECT last_value FROM orders_held_since WHERE last_value >> 32 = server >> 32), setval('orders_held_since', server + second));
    IF server + second < since + 60 THEN
        RAISE EXCEPTION 'PostgreSQL was promoted, so the orders of flash sales wait until the released reservations are fenced again'
            USING ERRCODE = 'SK010', HINT = 'Retry. This takes a few seconds, and at most a minute.';
    END IF;
END $$;
-- +goose StatementEnd

-- Counts under the lock of quota_count. Returns the room that is left once this transaction's new orders have theirs, which is
-- below zero if they do not fit, and NULL where no quota is enforced. Its lifetime makes a late payment count, but a slow view
-- must still leave time for orders.
--
-- An order and the use of its share commit together. So in one snapshot, the orders and the other sessions' shares cover
-- every order that may still commit, and nobody need be waited for until those shares matter.
-- +goose StatementBegin
CREATE FUNCTION seckill.recount_quota(activity text, sku text, versions bigint[], own text, OUT free bigint, OUT lifetime interval)
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    began   CONSTANT timestamptz := clock_timestamp();
    sharing CONSTANT bigint[] := versions || -1::bigint;
    rough   record;
    exact   record;
BEGIN
    SELECT c.room, c.fingerprint, (
        SELECT coalesce(sum(s.room), 0) FROM quota_share AS s
        WHERE s.activity_id = activity COLLATE "C" AND s.sku_id = sku COLLATE "C" AND s.activity_version = ANY (sharing)
          AND s.backend_pid <> pg_backend_pid()) AS shared
    INTO rough FROM count_quota(activity, sku, versions, own, false) AS c;
    lifetime := greatest(interval '1 s', 4 * (clock_timestamp() - began));

    -- This session's own shares always go, because their room is shared out again.
    DELETE FROM quota_share AS s
    WHERE s.activity_id = activity COLLATE "C" AND s.sku_id = sku COLLATE "C" AND s.activity_version = ANY (sharing)
      AND (s.backend_pid = pg_backend_pid() OR rough.room <= rough.shared);

    IF rough.room IS NULL OR rough.room > rough.shared THEN
        free := rough.room - rough.shared - 1;
    ELSIF server_awaits_comparison() THEN
        free := NULL; -- an addition may be lost
    ELSIF rough.fingerprint = (SELECT last_value FROM last_full_orders) THEN
        free := -1; -- the exact count takes ten times as long
    ELSE
        exact := count_quota(activity, sku, versions, own, true);
        free := exact.room - 1;

        IF free < 0 THEN
            PERFORM setval('last_full_orders', exact.fingerprint);
        END IF;
    END IF;
END $$;
-- +goose StatementEnd

-- Returns whether the orders that the session's share does not cover fit, and then gives it a new one: a sixteenth of the room.
-- Under REPEATABLE READ, the lock raises 40001 if room was shared out since the snapshot, so no count misses an order.
-- +goose StatementBegin
CREATE FUNCTION seckill.share_quota(activity text, sku text, version bigint, own text, wanted bigint, orders bigint) RETURNS boolean
LANGUAGE plpgsql VOLATILE SET row_security = off SET jit = off AS $$
DECLARE
    unlimited CONSTANT bigint := 1e12;
    sale      text;
    possible  bigint[];
    counted   seckill.quota_count;
    recounted record;
    began     timestamptz;
    seen_at   timestamptz;
    share     bigint := unlimited;
BEGIN
    SELECT * INTO counted FROM quota_count AS c WHERE c.activity_id = activity COLLATE "C" AND c.sku_id = sku COLLATE "C" FOR NO KEY UPDATE;
    possible := CASE WHEN version IS NULL THEN (quota_candidates(activity, sku)).versions ELSE ARRAY[version] END;
    sale := concat_ws(':', activity, sku, possible);

    -- A crowd is refused on one count per second.
    IF (SELECT last_value FROM last_full_sale) = hashtextextended(sale, floor(extract(epoch FROM clock_timestamp()))::bigint) THEN
        RETURN false;
    ELSIF counted.versions IS NULL THEN -- as after a promotion, until an order has passed
        PERFORM hold_for_new_server();
    END IF;

    IF counted.activity_id IS NULL AND enforced_quota(activity, sku, possible) IS NULL THEN
        counted.valid_until := clock_timestamp() + interval '1 s';
    ELSE
        IF counted.activity_id IS NULL THEN
            INSERT INTO quota_count AS c (activity_id, sku_id) VALUES (activity, sku)
            ON CONFLICT (activity_id, sku_id) DO UPDATE SET room = c.room RETURNING * INTO counted;
        END IF;

        began := clock_timestamp();
        IF counted.versions = possible AND counted.room >= wanted AND counted.valid_until > began THEN
            counted.room := counted.room - wanted;
        ELSE
            seen_at := CASE WHEN current_setting('transaction_isolation') IN ('repeatable read', 'serializable') THEN transaction_timestamp() ELSE began END;
            recounted := recount_quota(activity, sku, possible, own);
            counted.room := coalesce(recounted.free, unlimited);
            counted.valid_until := seen_at + recounted.lifetime;
        END IF;

        -- An old snapshot admits its own order, or a shop whose transactions are slow would get none.
        IF counted.room < 0 THEN
            IF seen_at < began - interval '1 s' THEN
                RAISE serialization_failure USING MESSAGE = 'this transaction''s snapshot is too old to tell whether the sale is full', HINT = 'Retry the transaction.';
            ELSIF orders = 1 THEN -- a batch has also counted its own orders, which will roll back
                PERFORM setval('last_full_sale', hashtextextended(sale, floor(extract(epoch FROM seen_at))::bigint));
            END IF;
            RETURN false;
        END IF;

        share := counted.room / 16;
        UPDATE quota_count AS c SET versions = coalesce(possible, '{}'), room = counted.room - share, valid_until = counted.valid_until
        WHERE c.activity_id = activity COLLATE "C" AND c.sku_id = sku COLLATE "C";
    END IF;

    INSERT INTO quota_share VALUES (pg_backend_pid(), activity, sku, coalesce(version, -1), share, counted.valid_until, pg_current_xact_id(), orders)
    ON CONFLICT (activity_id, sku_id, activity_version, backend_pid) DO UPDATE
    SET room = excluded.room, valid_until = excluded.valid_until, admitted_in = excluded.admitted_in, admitted = excluded.admitted;
    RETURN true;
END $$;
-- +goose StatementEnd

-- The condition of the trigger within_quota. It runs at once, so it can also count the transaction's new orders.
-- +goose StatementBegin
CREATE FUNCTION seckill.counts_for_quota() RETURNS boolean
LANGUAGE plpgsql VOLATILE AS $$
BEGIN
    IF current_setting('seckill.renumbering', true) = 'on' THEN
        RETURN false;
    END IF;

    -- After SET CONSTRAINTS ALL IMMEDIATE, the check would run before the order's items, and the rest of its batch, exist.
    SET CONSTRAINTS seckill.within_quota DEFERRED;
    RETURN set_config('seckill.new_orders', (coalesce(nullif(current_setting('seckill.new_orders', true), ''), '0')::bigint + 1)::text, true) <> '';
END $$;
-- +goose StatementEnd

-- Checks a new order at the commit, so that its locks come after the shop's. A batch is admitted whole with its first order.
-- It thus never holds a share while it waits for more room, which would deadlock with a count.
-- +goose StatementBegin
CREATE FUNCTION seckill.check_quota() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET enable_seqscan = off AS $$
DECLARE
    orders   CONSTANT bigint := coalesce(nullif(current_setting('seckill.new_orders', true), ''), '1');
    wanted   bigint := orders;
    activity text COLLATE "C" := NEW.activity_id;
    sku      text COLLATE "C" := NEW.sku_id;
    version  bigint := NEW.activity_version;
BEGIN
    IF activity IS NULL OR sku IS NULL OR version IS NULL THEN
        SELECT coalesce(activity, o.activity_id), coalesce(sku, o.sku_id), coalesce(version, o.activity_version) INTO activity, sku, version
        FROM sale_for_quota(NEW.reservation_id COLLATE "default") AS o;

        IF activity IS NULL OR sku IS NULL THEN
            PERFORM hold_for_new_server();
            RETURN NULL;
        END IF;
    END IF;

    IF orders > 1 THEN
        wanted := orders - coalesce((
            SELECT s.admitted FROM quota_share AS s
            WHERE (s.activity_id, s.sku_id, s.activity_version, s.backend_pid) = (activity, sku, coalesce(version, -1), pg_backend_pid())
              AND s.admitted_in = pg_current_xact_id()), 0);

        IF wanted = 0 THEN
            RETURN NULL;
        END IF;
    END IF;

    UPDATE quota_share AS s SET room = s.room - wanted, admitted_in = pg_current_xact_id(), admitted = orders
    WHERE (s.activity_id, s.sku_id, s.activity_version, s.backend_pid) = (activity, sku, coalesce(version, -1), pg_backend_pid())
      AND s.room >= wanted AND s.valid_until > clock_timestamp();
    IF FOUND THEN
        RETURN NULL;
    ELSIF share_quota(activity COLLATE "default", sku COLLATE "default", version, NEW.reservation_id COLLATE "default", wanted, orders) THEN
        RETURN NULL;
    END IF;

    RAISE EXCEPTION 'reservation % gets no order, because its sale has as many active orders as its quota', NEW.reservation_id
        USING ERRCODE = 'SK004',
              HINT = CASE WHEN orders = 1 THEN 'Roll back, call seckill.reject_reservation() with the reason sale_is_full, and acknowledge the message.'
                          ELSE 'Some of this transaction''s orders may fit. Roll back, and repeat them one at a time.' END;
END $$;
-- +goose StatementEnd

-- The sale of an order whose header does not name all of it. Its items exist by the commit. It treats the view as count_quota() does.
-- +goose StatementBegin
CREATE FUNCTION seckill.sale_for_quota(reservation text, OUT activity_id text, OUT sku_id text, OUT activity_version bigint)
LANGUAGE plpgsql STABLE SET row_security = off SET jit = off SET lock_timeout = '250ms' AS $$
BEGIN
    SELECT o.activity_id, o.sku_id, o.activity_version INTO activity_id, sku_id, activity_version
    FROM order_evidence AS o WHERE o.reservation_id = reservation LIMIT 1;
EXCEPTION WHEN lock_not_available OR transaction_rollback THEN
    RAISE;
WHEN OTHERS THEN
    RETURN;
END $$;
-- +goose StatementEnd

-- Makes a change of the quota count at once. It runs at the commit, for the same reason as check_quota().
-- +goose StatementBegin
CREATE FUNCTION seckill.revoke_quota() RETURNS trigger
LANGUAGE plpgsql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp SET enable_seqscan = off AS $$
BEGIN
    INSERT INTO quota_count (activity_id, sku_id) VALUES (NEW.activity_id, NEW.sku_id) ON CONFLICT (activity_id, sku_id) DO UPDATE SET room = 0;
    DELETE FROM quota_share WHERE activity_id = NEW.activity_id COLLATE "C" AND sku_id = NEW.sku_id COLLATE "C";
    PERFORM setval('last_full_sale', 0);
    RETURN NULL;
END $$;
-- +goose StatementEnd

-- Deletes the counts and shares that no order has used for an hour.
-- +goose StatementBegin
CREATE FUNCTION seckill.purge_quota_counts() RETURNS void
LANGUAGE sql VOLATILE SECURITY DEFINER SET search_path = seckill, pg_temp AS $$
    DELETE FROM seckill.quota_count WHERE ctid = ANY (ARRAY(
        SELECT ctid FROM seckill.quota_count WHERE valid_until < clock_timestamp() - interval '1 hour' FOR UPDATE SKIP LOCKED));
    DELETE FROM seckill.quota_share WHERE ctid = ANY (ARRAY(
        SELECT ctid FROM seckill.quota_share WHERE valid_until < clock_timestamp() - interval '1 hour' FOR UPDATE SKIP LOCKED));
$$;
-- +goose StatementEnd

-- A backfilled claim has a reason. Restores and replication run as replica, where these triggers do not fire.
CREATE CONSTRAINT TRIGGER within_quota AFTER INSERT OR UPDATE OF order_id ON seckill.reservation_claim DEFERRABLE INITIALLY DEFERRED
FOR EACH ROW WHEN (NEW.order_id IS NOT NULL AND NEW.reason IS NULL AND seckill.counts_for_quota()) EXECUTE FUNCTION seckill.check_quota();

CREATE CONSTRAINT TRIGGER revoke_quota AFTER UPDATE OF added, withdrawn ON seckill.scope DEFERRABLE INITIALLY DEFERRED
FOR EACH ROW WHEN (NEW.added - NEW.withdrawn <> OLD.added - OLD.withdrawn) EXECUTE FUNCTION seckill.revoke_quota();

CREATE CONSTRAINT TRIGGER revoke_quota AFTER UPDATE OF kept ON seckill.scope_allocation DEFERRABLE INITIALLY DEFERRED
FOR EACH ROW EXECUTE FUNCTION seckill.revoke_quota();

-- Returns ordered, refused, duplicate or too_late. If the call commits, acknowledge the message; otherwise retry it.
-- The shop's function runs with the caller's privileges and search path. Its name is text, because a prepared
-- statement would keep a regproc's OID after the function is dropped and created again.
-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.place_order(message jsonb, function_name text) RETURNS text
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    reservation   CONSTANT text := message ->> 'reservation_id';
    shop_function CONSTANT regproc NOT NULL := (function_name || '(jsonb)')::regprocedure;
    result        text;
    raised_by     text;
    reason        text;
BEGIN
    IF coalesce(reservation, '') = '' OR jsonb_typeof(message -> 'reservation_id') NOT IN ('string', 'number') THEN
        RAISE EXCEPTION 'the message has no top-level reservation_id, so no order can be placed for it'
            USING ERRCODE = 'SK102', HINT = 'Pass the body of the message unchanged. Add that field to a custom message format.';
    END IF;

    result := seckill.place_order_claim(message);
    IF result IS NOT NULL THEN
        RETURN result;
    END IF;

    EXECUTE format('SELECT %s($1)', shop_function) USING message;

    -- At the commit it would be too late to record the refusal.
    SET CONSTRAINTS seckill.within_quota IMMEDIATE;

    -- In the usual case, place_order_confirm() would have nothing to do.
    IF current_setting('seckill.order_progress', true) = 'ordered ' || reservation AND current_setting('synchronous_commit') = 'on' THEN
        RETURN 'ordered';
    END IF;

    IF NOT seckill.place_order_confirm(reservation) THEN
        RAISE EXCEPTION '% has neither refused nor created an order for reservation %, so its writes are undone', shop_function, reservation
            USING ERRCODE = 'SK101',
                  HINT = 'Store the message''s reservation_id with the order, or call seckill.refuse(reason). '
                         'If the function does, the order table lacks its trigger: run "reconciler doctor".';
    END IF;
    RETURN 'ordered';
EXCEPTION WHEN SQLSTATE 'SK004' THEN
    RETURN seckill.place_order_reject(message, 'sale_is_full');
WHEN assert_failure THEN
    GET STACKED DIAGNOSTICS raised_by = CONSTRAINT_NAME, reason = PG_EXCEPTION_DETAIL;
    IF raised_by <> 'seckill.refuse' THEN
        RAISE;
    END IF;
    RETURN seckill.place_order_reject(message, reason);
END $$;
-- +goose StatementEnd

REVOKE EXECUTE ON FUNCTION seckill.quota_candidates, seckill.enforced_quota, seckill.server_awaits_comparison, seckill.count_quota,
    seckill.quota_room, seckill.hold_for_new_server, seckill.recount_quota, seckill.share_quota, seckill.counts_for_quota, seckill.check_quota,
    seckill.sale_for_quota, seckill.revoke_quota, seckill.purge_quota_counts FROM PUBLIC;
GRANT EXECUTE ON FUNCTION seckill.quota_room, seckill.purge_quota_counts TO seckill_daemon, seckill_operator;

-- +goose Down
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.reservation_claim', 'seckill.scope_allocation', 'seckill.scope', 'seckill.server_identity');

-- +goose StatementBegin
CREATE OR REPLACE FUNCTION seckill.place_order(message jsonb, function_name text) RETURNS text
LANGUAGE plpgsql VOLATILE AS $$
DECLARE
    reservation   CONSTANT text := message ->> 'reservation_id';
    shop_function CONSTANT regproc NOT NULL := (function_name || '(jsonb)')::regprocedure;
    result        text;
    raised_by     text;
    reason        text;
BEGIN
    IF coalesce(reservation, '') = '' OR jsonb_typeof(message -> 'reservation_id') NOT IN ('string', 'number') THEN
        RAISE EXCEPTION 'the message has no top-level reservation_id, so no order can be placed for it'
            USING ERRCODE = 'SK102', HINT = 'Pass the body of the message unchanged. Add that field to a custom message format.';
    END IF;

    result := seckill.place_order_claim(message);
    IF result IS NOT NULL THEN
        RETURN result;
    END IF;

    EXECUTE format('SELECT %s($1)', shop_function) USING message;

    -- In the usual case, place_order_confirm() would have nothing to do.
    IF current_setting('seckill.order_progress', true) = 'ordered ' || reservation AND current_setting('synchronous_commit') = 'on' THEN
        RETURN 'ordered';
    END IF;

    IF NOT seckill.place_order_confirm(reservation) THEN
        RAISE EXCEPTION '% has neither refused nor created an order for reservation %, so its writes are undone', shop_function, reservation
            USING ERRCODE = 'SK101',
                  HINT = 'Store the message''s reservation_id with the order, or call seckill.refuse(reason). '
                         'If the function does, the order table lacks its trigger: run "reconciler doctor".';
    END IF;
    RETURN 'ordered';
EXCEPTION WHEN assert_failure THEN
    GET STACKED DIAGNOSTICS raised_by = CONSTRAINT_NAME, reason = PG_EXCEPTION_DETAIL;
    IF raised_by <> 'seckill.refuse' THEN
        RAISE;
    END IF;
    RETURN seckill.place_order_reject(message, reason);
END $$;
-- +goose StatementEnd

DROP TRIGGER within_quota ON seckill.reservation_claim;
DROP TRIGGER revoke_quota ON seckill.scope;
DROP TRIGGER revoke_quota ON seckill.scope_allocation;
DROP FUNCTION seckill.quota_of, seckill.quota_candidates, seckill.enforced_quota, seckill.server_awaits_comparison, seckill.count_quota,
    seckill.quota_room, seckill.hold_for_new_server, seckill.recount_quota, seckill.share_quota, seckill.counts_for_quota, seckill.check_quota,
    seckill.sale_for_quota, seckill.revoke_quota, seckill.purge_quota_counts;
DROP TABLE seckill.quota_count, seckill.quota_share;
DROP SEQUENCE seckill.last_full_sale, seckill.last_full_orders, seckill.orders_held_since;
ALTER TABLE seckill.scope_allocation DROP COLUMN quota_unknown;
ALTER TABLE seckill.server_identity DROP COLUMN acted_at;
