-- Daemons before 0.11.0 have known stock bugs, and may no longer run. So the guard against 0.3.0 goes, and with it a
-- function that nothing has called since step 20.

-- +goose Up
SET LOCAL seckill.oldest_program = '0.11.0';
SELECT seckill.lock_for_migration('ACCESS EXCLUSIVE', 'seckill.stock_supply');

DROP TRIGGER put_back_only_withheld ON seckill.stock_supply;
DROP FUNCTION seckill.put_back_only_withheld;
DROP FUNCTION seckill.create_fence_triggers(regclass, name, text);

-- +goose Down
SELECT seckill.lock_for_migration('SHARE ROW EXCLUSIVE', 'seckill.stock_supply');

-- Bookings hold the lock of their version, so the sum cannot change meanwhile.
-- +goose StatementBegin
CREATE FUNCTION seckill.put_back_only_withheld() RETURNS trigger
LANGUAGE plpgsql SET search_path = seckill, pg_temp SET jit = off AS $$
BEGIN
    IF NEW.amount + (
        SELECT coalesce(sum(s.amount), 0) FROM stock_supply AS s
        WHERE (s.activity_id, s.sku_id, s.activity_version, s.kind) = (NEW.activity_id, NEW.sku_id, NEW.activity_version, 'withheld')
    ) > 0 THEN
        RAISE check_violation USING MESSAGE = 'more units would be put back than were withheld: upgrade this daemon';
    END IF;
    RETURN NEW;
END $$;
-- +goose StatementEnd
REVOKE EXECUTE ON FUNCTION seckill.put_back_only_withheld FROM PUBLIC;

CREATE TRIGGER put_back_only_withheld BEFORE INSERT ON seckill.stock_supply
FOR EACH ROW WHEN (NEW.kind = 'withheld' AND NEW.amount > 0) EXECUTE FUNCTION seckill.put_back_only_withheld();

-- Creates the triggers on the table and on those that inherit from it; those
-- of partitions come with their parent's. AFTER INSERT: a BEFORE trigger would
-- claim rows that an upsert or a later trigger then drops. The names sort
-- last, so that no other BEFORE trigger changes the row after ours.
-- +goose StatementBegin
CREATE FUNCTION seckill.create_fence_triggers("table" regclass, reservation_column name, arguments text) RETURNS void
LANGUAGE plpgsql VOLATILE SECURITY INVOKER SET search_path = seckill, pg_temp SET lock_timeout = 0 AS $$
DECLARE
    one record;
BEGIN
    -- Short: whoever wants to write orders queues behind us meanwhile.
    PERFORM set_config('lock_timeout', '400ms', true);
    FOR one IN
        SELECT c.oid::regclass AS relation, c.relispartition
        FROM relation_tree("table") AS t (oid) JOIN pg_class AS c ON c.oid = t.oid
        ORDER BY c.oid <> "table", c.oid
    LOOP
        IF one.relation = "table" OR NOT one.relispartition THEN
            EXECUTE format('DROP TRIGGER IF EXISTS zzz_seckill_order_insert ON %s', one.relation);
            EXECUTE format('DROP TRIGGER IF EXISTS zzz_seckill_order_update ON %s', one.relation);
            EXECUTE format('DROP TRIGGER IF EXISTS zzz_seckill_order_change ON %s', one.relation);
            EXECUTE format('CREATE TRIGGER zzz_seckill_order_insert AFTER INSERT ON %s FOR EACH ROW EXECUTE FUNCTION seckill.order_fence(%s)',
                           one.relation, arguments);
            EXECUTE format('CREATE TRIGGER zzz_seckill_order_update AFTER UPDATE ON %1$s FOR EACH ROW '
                           'WHEN (OLD.%2$I IS DISTINCT FROM NEW.%2$I) EXECUTE FUNCTION seckill.order_fence(%3$s)',
                           one.relation, reservation_column, arguments);
            EXECUTE format('CREATE TRIGGER zzz_seckill_order_change BEFORE UPDATE ON %1$s FOR EACH ROW '
                           'WHEN (OLD.%2$I IS DISTINCT FROM NEW.%2$I) EXECUTE FUNCTION seckill.order_fence(%3$s)',
                           one.relation, reservation_column, arguments);
        END IF;
        EXECUTE format('ALTER TABLE %s ENABLE ALWAYS TRIGGER zzz_seckill_order_insert, ENABLE ALWAYS TRIGGER zzz_seckill_order_update, '
                       'ENABLE ALWAYS TRIGGER zzz_seckill_order_change', one.relation);
    END LOOP;
END $$;
-- +goose StatementEnd
REVOKE EXECUTE ON FUNCTION seckill.create_fence_triggers(regclass, name, text) FROM PUBLIC;
GRANT EXECUTE ON FUNCTION seckill.create_fence_triggers(regclass, name, text) TO seckill_installer;
