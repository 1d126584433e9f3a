//go:build integration

package migrations_test

import (
	"maps"
	"testing"

	"github.com/seckill/reconciler/migrations"
)

// secondRelease is the last step whose triggers run for every update of a flash-sale order.
const secondRelease = 70

// calls runs a statement, and returns how often it called each of our functions.
func (s shop) calls(t *testing.T, sql string) map[string]int {
	t.Helper()
	const counted = `SELECT coalesce(jsonb_object_agg(funcname, calls), '{}') FROM pg_stat_xact_user_functions WHERE schemaname = 'seckill'`
	exec(t, s.super, `BEGIN; SET LOCAL track_functions = 'all'`)
	before := get[map[string]int](t, s.super, counted)
	exec(t, s.super, sql)
	calls := get[map[string]int](t, s.super, counted)
	exec(t, s.super, `COMMIT`)
	for name := range calls {
		calls[name] -= before[name]
	}
	maps.DeleteFunc(calls, func(_ string, n int) bool { return n == 0 })
	return calls
}

// column_texts is the only function of the trigger that runs dynamic SQL.
func (s shop) wantStaticInsert(t *testing.T, sql string) {
	t.Helper()
	if calls := s.calls(t, sql); calls["claim_order"] != 1 || calls["column_texts"] != 0 {
		t.Errorf("%s calls %v", sql, calls)
	}
}

func TestAPaymentRunsNoFunction(t *testing.T) {
	t.Parallel()
	for name, tables := range map[string]string{
		"plain":       plainOrders,
		"partitioned": plainOrders + ` PARTITION BY HASH (id); CREATE TABLE adopter.part PARTITION OF adopter.orders FOR VALUES WITH (MODULUS 1, REMAINDER 0)`,
		"generated":   `CREATE TABLE adopter.orders (rid text, buyer text, id int GENERATED ALWAYS AS (length(rid)) STORED)`,
		"padded":      `CREATE TABLE adopter.orders (id character(9), rid text, buyer text)`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, tables)
			s.wantWarnings(t)
			if name == "generated" {
				s.wantStaticInsert(t, `INSERT INTO adopter.orders VALUES ('r1', 'u')`)
			} else {
				s.wantStaticInsert(t, `INSERT INTO adopter.orders VALUES (2, 'r1', 'u')`)
			}
			if calls := s.calls(t, `UPDATE adopter.orders SET buyer = 'u', rid = rid`); len(calls) > 0 {
				t.Errorf("an update calls %v", calls)
			}
			refused(t, s.consumer, "SK003", `UPDATE adopter.orders SET rid = 'r2'`)
			s.wantOrders(t, "r1/2/u")
		})
	}
}

func TestTheSecondReleasesTriggersStayValid(t *testing.T) {
	t.Parallel()
	s := shopAt(t, secondRelease)
	exec(t, s.owner, plainOrders+`; `+installFence)
	exec(t, s.super, `CREATE OR REPLACE VIEW seckill.order_evidence AS `+ordersQuery)
	exec(t, s.owner, `BEGIN; LOCK adopter.orders`) // so the upgrade would fail if it locked the table
	if _, err := migrations.Up(t.Context(), s.migrateURL, migrations.Options{}); err != nil {
		t.Fatal(err)
	}
	exec(t, s.owner, `COMMIT`)
	s.wantProblems(t)
	s.fence(t, "fenced")
	refused(t, s.consumer, "SK001", `INSERT INTO adopter.orders VALUES (1, 'fenced')`)
	s.wantStaticInsert(t, `INSERT INTO adopter.orders VALUES (1, 'r1')`)
	const pay = `UPDATE adopter.orders SET buyer = 'u'`
	if calls := s.calls(t, pay); calls["order_fence"] == 0 {
		t.Errorf("the earlier triggers are not seen to run: %v", calls)
	}

	s.wantWarnings(t, "slow down every payment", installFence)
	exec(t, s.owner, installFence)
	s.wantProblems(t)
	s.wantWarnings(t)
	if calls := s.calls(t, pay); len(calls) > 0 {
		t.Errorf("an update calls %v", calls)
	}
}

// The column's collation calls both ids equal, and the claims do not.
func TestAReservationIsComparedByteByByte(t *testing.T) {
	t.Parallel()
	a := newAdopter(t)
	exec(t, a.owner, `CREATE COLLATION adopter.any_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
		CREATE TABLE adopter.orders (id int, rid text COLLATE adopter.any_case, buyer text); `+installFence)
	exec(t, a.consumer, `INSERT INTO adopter.orders VALUES (1, 'r1')`)
	refused(t, a.consumer, "SK003", `UPDATE adopter.orders SET rid = 'R1'`)
}

// Names become part of a function's text.
func TestAnyColumnNameIsRead(t *testing.T) {
	t.Parallel()
	s := shop{adopter: newAdopter(t)}
	exec(t, s.owner, `CREATE TABLE adopter.orders (loop int, "a ""b' $$ \ %s" text, columns text);
		SELECT seckill.install_order_fence('adopter.orders', 'a "b'' $$ \ %s', 'loop', '{"user_id": "columns"}')`)
	s.wantStaticInsert(t, `INSERT INTO adopter.orders VALUES (1, 'r1', 'u')`)
	if got := s.claims(t)["r1"]; got != "ORDER:1" {
		t.Errorf("claim: %s", got)
	}
}

func TestTheOrderNumberChangesItsType(t *testing.T) {
	t.Parallel()
	s := newShop(t, plainOrders)
	exec(t, s.consumer, `INSERT INTO adopter.orders VALUES (1, 'r1')`)
	exec(t, s.owner, `BEGIN; SELECT seckill.suspend_evidence(); SELECT seckill.remove_order_fence('adopter.orders');
		ALTER TABLE adopter.orders ALTER id TYPE bigint; `+installFence+`; SELECT seckill.resume_evidence(); COMMIT`)
	exec(t, s.owner, backfillFence)
	exec(t, s.consumer, `INSERT INTO adopter.orders VALUES (5000000000, 'r2')`)
	s.wantProblems(t)
	s.wantOrders(t, "r1/1", "r2/5000000000")
}
