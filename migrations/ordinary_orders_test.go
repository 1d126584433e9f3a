//go:build integration

package migrations_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/seckill/reconciler/migrations"
)

func TestOnlyMappedColumnsAreRead(t *testing.T) {
	t.Parallel()
	newAndUpgraded(t, plainOrders, func(t *testing.T, s shop) {
		t.Helper()
		// Like PostGIS: a type whose cast to json reads a schema that we may not use.
		exec(t, s.super, `CREATE SCHEMA gis; CREATE TABLE gis.systems (name text); CREATE TYPE gis.place AS ENUM ('here');
			CREATE FUNCTION gis.as_json(gis.place) RETURNS json LANGUAGE sql AS 'SELECT json_agg(name) FROM gis.systems';
			CREATE CAST (gis.place AS json) WITH FUNCTION gis.as_json;
			ALTER TABLE adopter.orders ADD note json, ADD place gis.place;
			REVOKE USAGE ON SCHEMA adopter FROM adopter_migrator`)
		for i, values := range []string{`'"\ud83d"', NULL`, `'"\u0000"', NULL`, `'1e999999', NULL`, `NULL, 'here'`} {
			exec(t, s.consumer, fmt.Sprintf(`INSERT INTO adopter.orders VALUES (1%[1]d, NULL, 'u', %[2]s), (%[1]d, 'r%[1]d', 'u', %[2]s)`, i, values))
		}
		exec(t, s.consumer, `UPDATE adopter.orders SET note = note; UPDATE adopter.orders SET rid = 'r9' WHERE id = 10`)
		s.wantOrders(t, "r0/0/u", "r1/1/u", "r2/2/u", "r3/3/u", "r9/10/u")

		exec(t, s.owner, `ALTER TABLE adopter.orders RENAME buyer TO customer`)
		exec(t, s.consumer, `INSERT INTO adopter.orders VALUES (20, 'r20')`)
		s.wantWarnings(t, "new claims have no user_id")
		exec(t, s.owner, `ALTER TABLE adopter.orders RENAME id TO number`)
		exec(t, s.consumer, `INSERT INTO adopter.orders VALUES (21, NULL); UPDATE adopter.orders SET note = NULL`)
		refused(t, s.consumer, "42703", `INSERT INTO adopter.orders VALUES (22, 'r22')`)
	})
}

// The next installation keeps the trigger from running for ordinary orders, and
// asks for no new backfill.
func TestInstallingAgainAddsTheConditions(t *testing.T) {
	t.Parallel()
	s := upgradedShop(t, plainOrders, `INSERT INTO adopter.orders VALUES (1, 'r1')`)
	triggerRuns := func(sql string) bool {
		return strings.Contains(get[string](t, s.consumer, `EXPLAIN (ANALYZE, FORMAT YAML) `+sql), "zzz_seckill")
	}
	const ordinary = `INSERT INTO adopter.orders VALUES (2, NULL), (3, '')`
	if !triggerRuns(ordinary) {
		t.Error("the earlier trigger is not seen to run")
	}
	s.wantWarnings(t, "triggers of an earlier release", installFence)
	exec(t, s.owner, installFence)
	s.wantWarnings(t)
	if triggerRuns(ordinary) || triggerRuns(`UPDATE adopter.orders SET buyer = 'u' WHERE id > 1`) {
		t.Error("a trigger runs for ordinary orders")
	}

	exec(t, s.owner, `CREATE OR REPLACE TRIGGER zzz_seckill_order_insert AFTER INSERT ON adopter.orders FOR EACH ROW
		WHEN (NEW.rid::text <> ALL ('{"",r5}'::text[])) EXECUTE FUNCTION seckill.order_fence('rid', 'id', '', '', '', '', 'buyer');
		ALTER TABLE adopter.orders ENABLE ALWAYS TRIGGER zzz_seckill_order_insert`)
	s.wantProblems(t, "AFTER INSERT")
}

func TestConstantDefaultsNeedAPlaceholder(t *testing.T) {
	t.Parallel()
	a := newAdopter(t)
	exec(t, a.owner, `CREATE DOMAIN adopter.reference AS varchar(40) DEFAULT 'none'`)
	const zeroUUID = "00000000-0000-0000-0000-000000000000"
	for i, tt := range []struct{ column, placeholder string }{
		{`varchar(64) NOT NULL DEFAULT '0'`, "0"},
		{`text DEFAULT 0`, "0"},
		{`text DEFAULT -1`, "-1"},
		{`text DEFAULT '-'`, "-"},
		{`text DEFAULT ' '`, " "},
		{`text DEFAULT 'null'`, "null"},
		{`text DEFAULT 'it''s \ "{%s,}"'`, `it's \ "{%s,}"`},
		{`varchar DEFAULT '` + zeroUUID + `'::uuid::text`, zeroUUID},
		{`text DEFAULT repeat('0', 3)`, "000"},
		{`adopter.reference`, "none"},
		{`adopter.reference DEFAULT NULL`, ""},
		{`varchar(64) DEFAULT NULL`, ""},
		{`text NOT NULL DEFAULT ''`, ""},
		{`text DEFAULT current_setting('app.reservation', true)`, ""},
	} {
		t.Run(tt.column, func(t *testing.T) {
			table := fmt.Sprint("adopter.t", i)
			exec(t, a.owner, `CREATE TABLE `+table+` (id int, rid `+tt.column+`)`)
			install := `SELECT seckill.install_order_fence('` + table + `', 'rid', 'id', jsonb_strip_nulls(jsonb_build_object('placeholder', nullif($1, ''))))`
			if tt.placeholder != "" {
				refused(t, a.owner, "42611", install, "")
			}
			exec(t, a.owner, install, tt.placeholder)
			exec(t, a.consumer, `INSERT INTO `+table+` (id) VALUES (1), (2)`)
		})
	}
	refused(t, a.owner, "42611", `SELECT seckill.install_order_fence('adopter.t0', 'rid', 'id', '{"placeholder": "-"}')`)
	refused(t, a.owner, "22023", `SELECT seckill.install_order_fence('adopter.t0', 'rid', 'id', '{"placeholder": ["0"]}')`)
	if claims := a.claims(t); len(claims) > 0 {
		t.Errorf("ordinary orders have claims: %v", claims)
	}
}

func TestAPlaceholderIsNoReservation(t *testing.T) {
	t.Parallel()
	s := upgradedShop(t, plainOrders)
	exec(t, s.owner, `ALTER TABLE adopter.orders ALTER rid SET DEFAULT '0', ADD sale text DEFAULT 'a'`)
	s.wantWarnings(t, `add "placeholder": "0"`)
	exec(t, s.owner, `SELECT seckill.remove_order_fence('adopter.orders');
		INSERT INTO adopter.orders VALUES (1, 'r1'), (2, DEFAULT), (3, DEFAULT);
		SELECT seckill.install_order_fence('adopter.orders', 'rid', 'id', '{"placeholder": "0", "activity_id": "sale"}')`)
	exec(t, s.owner, backfillFence)
	s.wantWarnings(t, "shows the placeholder")
	s.installView(t, ordersQuery)
	s.wantWarnings(t)

	exec(t, s.consumer, `INSERT INTO adopter.orders (id) VALUES (4), (5);
		UPDATE adopter.orders SET rid = 'r2' WHERE id = 2; UPDATE adopter.orders SET rid = NULL WHERE id = 3`)
	refused(t, s.consumer, "SK003", `UPDATE adopter.orders SET rid = DEFAULT WHERE id = 1`)
	s.wantOrders(t, "r1/1", "r2/2")

	exec(t, s.super, `INSERT INTO seckill.scope_allocation (activity_id, sku_id, activity_version, total, buckets, created_by) VALUES ('a', 's', 1, 9, 1, 'test');
		INSERT INTO seckill.scope (activity_id, sku_id, activity_version, bucket_id, initial, state, starts_at, ends_at, retention_until)
		VALUES ('a', 's', 1, 0, 9, 'ACTIVE', now() - interval '1 d', now(), now() + interval '1 d')`)
	if got := unreserved(t, s.daemon, 10)["adopter.orders"]; got != "3" {
		t.Errorf("orders of the sale without a reservation: %s, want 3", got)
	}

	const knowsPlaceholders = 20
	downTo(t, s.migrateURL, knowsPlaceholders)
	if _, err := migrations.Down(t.Context(), s.migrateURL, migrations.Options{}); err == nil || !strings.Contains(err.Error(), "has a placeholder") {
		t.Errorf("down to a trigger that would refuse ordinary orders: %v", err)
	}
}

func TestTheOwnerAddsPartitionsWithoutBeingAnInstaller(t *testing.T) {
	t.Parallel()
	newAndUpgraded(t, plainOrders+` PARTITION BY LIST (id)`, func(t *testing.T, s shop) {
		t.Helper()
		// Other tests share the membership, so the group loses its permissions in this database instead.
		exec(t, s.super, `REVOKE ALL ON ALL ROUTINES IN SCHEMA seckill FROM seckill_installer; REVOKE ALL ON SCHEMA seckill FROM seckill_installer`)
		exec(t, s.owner, `CREATE TABLE adopter.first PARTITION OF adopter.orders FOR VALUES IN (1);
			CREATE TABLE adopter.second (LIKE adopter.orders); ALTER TABLE adopter.orders ATTACH PARTITION adopter.second FOR VALUES IN (2);
			INSERT INTO adopter.orders VALUES (1, 'r1'), (2, 'r2')`)
		s.wantOrders(t, "r1/1", "r2/2")
		exec(t, s.super, `ALTER TABLE adopter.orders OWNER TO adopter_consumer`)
		s.wantWarnings(t, "adopter_consumer cannot add partitions")
		exec(t, s.super, installFence)
		s.wantWarnings(t)
	})
}

func TestPaddingIsDroppedEverywhere(t *testing.T) {
	t.Parallel()
	const backFilled = `; INSERT INTO adopter.orders VALUES ('1', 'r1', 'u1')`
	const second, third = `INSERT INTO adopter.orders VALUES ('2', 'r2', 'u2')`, `INSERT INTO adopter.orders VALUES ('3', 'r3', 'u3')`
	s := newShop(t, `CREATE TABLE adopter.orders (id character(9), rid text, buyer character(12))`+backFilled)
	exec(t, s.consumer, second)
	s.wantOrders(t, "r1/1/u1", "r2/2/u2")

	// The first release accepted padded ids only through a domain.
	s = upgradedShop(t, `CREATE DOMAIN adopter.code AS character(30);
		CREATE TABLE adopter.orders (id adopter.code, rid adopter.code, buyer character(12))`+backFilled, second)
	exec(t, s.consumer, third)
	s.wantOrders(t, "r1/1/u1", "r2/2/u2", "r3/3/u3")

	// A blank at the end of a text is part of it.
	s = upgradedShop(t, `CREATE TABLE adopter.orders (id text, rid text, buyer character(12))`, `INSERT INTO adopter.orders VALUES ('1 ', 'r1', 'u1')`)
	s.wantOrders(t, "r1/1 /u1")
}

// After a rollback the fence still holds, and one installation lets releases go on.
func TestDownToTheFirstRelease(t *testing.T) {
	t.Parallel()
	s := newShop(t, plainOrders)
	s.fence(t, "fenced")
	exec(t, s.owner, `SELECT seckill.suspend_evidence()`)
	downTo(t, s.migrateURL, firstRelease)
	exec(t, s.consumer, `INSERT INTO adopter.orders VALUES (1, 'r1'), (2, NULL); UPDATE adopter.orders SET id = id`)
	refused(t, s.consumer, "SK001", `INSERT INTO adopter.orders VALUES (3, 'fenced')`)
	s.wantProblems(t, "install_order_fence")
	exec(t, s.owner, installFence)
	exec(t, s.owner, backfillFence)
	s.wantProblems(t)
	s.wantOrders(t, "r1/1")
	if _, err := migrations.Up(t.Context(), s.migrateURL, migrations.Options{}); err != nil {
		t.Fatal(err)
	}
	s.wantProblems(t)
}
