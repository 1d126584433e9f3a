//go:build integration

package migrations_test

import (
	"fmt"
	"strconv"
	"strings"
	"testing"
)

func TestPlaceOrderLeavesNothingOfAWrongFunction(t *testing.T) {
	t.Parallel()
	s := newPlacingShop(t, plainOrders)
	consumer := connect(t, s.consumerURL)

	for _, tt := range []struct{ fault, body, want string }{
		{"no order", ``, "SK101"},
		{"no reservation id", `INSERT INTO adopter.orders (id) VALUES (1);`, "SK101"},
		{"another reservation id", `INSERT INTO adopter.orders VALUES (1, 'other');`, "SK101"},
		{"only a claim", `PERFORM seckill.claim_reservation(message ->> 'reservation_id', '1');`, "SK101"},
		{"reject_reservation", `PERFORM seckill.reject_reservation(message ->> 'reservation_id', 'risk');`, "SK101"},
		{"a swallowed error", writeOrder + `RAISE 'broken'; EXCEPTION WHEN OTHERS THEN NULL;`, "SK101"},
		{"a swallowed refusal", writeOrder + refuseBuyer + `EXCEPTION WHEN assert_failure THEN NULL;`, "SK101"},
		{"two orders", writeOrder + writeOrder, "SK002"},
		{"a unique violation", writeOrder + `RAISE unique_violation;`, "23505"},
		{"a failed assertion", writeOrder + `ASSERT false, 'seckill.refuse';`, "P0004"},
		{"a commit", writeOrder + `COMMIT;`, "2D000"},
		{"a privilege that the caller lacks", writeOrder + `PERFORM FROM seckill.reservation_claim;`, "42501"},
	} {
		s.define(t, deductStock+tt.body)
		wantDeliveries(t, consumer, tt.fault, tt.want)
	}

	s.define(t, writeOrder+deductStock)
	exec(t, s.owner, `ALTER TABLE adopter.orders DISABLE TRIGGER USER`)
	wantDeliveries(t, consumer, "a disabled trigger", "SK101")
	exec(t, s.owner, `SELECT seckill.remove_order_fence('adopter.orders')`)
	wantDeliveries(t, consumer, "no trigger", "SK101")

	s.wantSold(t, 0)
	if claims := s.claims(t); len(claims) > 0 {
		t.Errorf("claims remain: %v", claims)
	}
}

func TestPlaceOrderChecksItsArgumentsAndItsCaller(t *testing.T) {
	t.Parallel()
	const placeWith = `SELECT seckill.place_order($1, $2)`
	s := newPlacingShop(t, plainOrders)
	consumer := connect(t, s.consumerURL)

	for _, message := range []any{nil, `{}`, `[]`, `"r"`, `{"reservation_id": ""}`, `{"reservation_id": null}`, `{"reservation_id": {}}`} {
		refused(t, consumer, "SK102", placeOrder, message)
	}
	for name, want := range map[string]string{"missing": "42883", "create_order": "42883", "lower": "42883", "1; SELECT adopter.create_order": "42602"} {
		refused(t, consumer, want, placeWith, orderMessage("r"), name)
	}
	refused(t, s.daemon, "42501", placeWith, orderMessage("r"), "jsonb_typeof")
	refused(t, consumer, "P0004", `SELECT seckill.refuse('outside')`)

	exec(t, s.owner, `ALTER FUNCTION adopter.create_order RENAME TO "Create Order"; CREATE FUNCTION adopter."Create Order"(text) RETURNS int RETURN 1`)
	exec(t, consumer, `SET search_path = adopter`)
	exec(t, consumer, placeWith, orderMessage("r"), `"Create Order"`)
	s.wantSold(t, 1)
}

func TestPlaceOrderRecordsTheBucketAndTheReason(t *testing.T) {
	t.Parallel()
	const claim = `SELECT concat_ws(' ', outcome, activity_id, sku_id, activity_version, bucket_id, user_id, reason)
		FROM seckill.reservation_claim WHERE reservation_id = $1`
	s := newPlacingShop(t, plainOrders)
	consumer := connect(t, s.consumerURL)
	standard := orderMessage("%s")

	for i, tt := range []struct{ body, message, want string }{
		{``, standard, "ORDER a s 2 3 ann"},
		{``, `{"reservation_id": %s}`, "ORDER"},
		{``, strings.Replace(standard, "2", `"second"`, 1), "ORDER ann"},
		{refuseBuyer, standard, "REJECTED a s 2 3 ann risk"},
		{refuseBuyer, `{"reservation_id": "%s", "sku_id": 7}`, "REJECTED risk"},
		{refuseBuyer + `EXCEPTION WHEN OTHERS THEN NULL;`, standard, "REJECTED a s 2 3 ann risk"},
		{`SET LOCAL plpgsql.check_asserts = off; PERFORM seckill.refuse(NULL);`, standard, "REJECTED a s 2 3 ann "},
	} {
		id := strconv.Itoa(i)
		s.define(t, writeOrder+deductStock+tt.body)
		exec(t, consumer, placeOrder, fmt.Sprintf(tt.message, id))

		if got := get[string](t, s.daemon, claim, id); got != tt.want {
			t.Errorf("%s with %s: the claim is %q, want %q", tt.body, tt.message, got, tt.want)
		}
	}

	s.wantSold(t, 3)
}

func TestPlaceOrderCommitsDurably(t *testing.T) {
	t.Parallel()
	s := newPlacingShop(t, plainOrders)
	consumer := connect(t, s.consumerURL)
	exec(t, consumer, `SET synchronous_commit = off`)

	for result, body := range map[string]string{"ordered": writeOrder + `SET LOCAL synchronous_commit = off;`, "refused": refuseBuyer} {
		s.define(t, body)
		exec(t, consumer, `BEGIN`)
		wantDeliveries(t, consumer, result, result)
		if got := get[string](t, consumer, `SHOW synchronous_commit`); got != "on" {
			t.Errorf("%s with synchronous_commit = %s", result, got)
		}
		exec(t, consumer, `COMMIT`)
	}
}

func TestPlaceOrderWhereClaimsAndOrdersDiffer(t *testing.T) {
	t.Parallel()
	s := newPlacingShop(t, plainOrders)
	consumer := connect(t, s.consumerURL)
	exec(t, consumer, `SELECT seckill.claim_reservation('only-claimed'), seckill.claim_reservation('not-completed')`)
	exec(t, s.owner, `ALTER TABLE adopter.orders DISABLE TRIGGER zzz_seckill_order_insert;
		INSERT INTO adopter.orders VALUES (100, 'unclaimed'), (101, 'not-completed');
		ALTER TABLE adopter.orders ENABLE ALWAYS TRIGGER zzz_seckill_order_insert`)

	for _, view := range []string{"installed", "suspended"} {
		s.define(t, writeOrder)
		wantDeliveries(t, consumer, "not-completed", "duplicate")
		wantDeliveries(t, consumer, "winner-"+view, "ordered", "duplicate")

		s.define(t, refuseBuyer)
		wantDeliveries(t, consumer, "unclaimed", "duplicate", "duplicate")
		wantDeliveries(t, consumer, "only-claimed", "SK103")
		wantDeliveries(t, consumer, "loser-"+view, "refused", "too_late")

		exec(t, s.super, `SELECT seckill.suspend_evidence()`)
	}

	exec(t, s.owner, `REVOKE SELECT ON adopter.orders FROM adopter_migrator`)
	wantDeliveries(t, consumer, "unclaimed", "SK013")
}

func TestPlaceOrderFailsUntilTheBackfillIsComplete(t *testing.T) {
	t.Parallel()
	s := newPlacingShop(t, plainOrders)
	consumer := connect(t, s.consumerURL)
	exec(t, s.owner, `SELECT seckill.remove_order_fence('adopter.orders'); INSERT INTO adopter.orders VALUES (100, 'old');`+installFence)
	wantDeliveries(t, consumer, "old", "SK010")
	wantDeliveries(t, consumer, "new", "SK010")

	exec(t, s.owner, backfillFence)
	wantDeliveries(t, consumer, "old", "duplicate")
	wantDeliveries(t, consumer, "new", "ordered")
}

func TestPlaceOrderWithHeaderAndItemTables(t *testing.T) {
	t.Parallel()
	const writeOther = `INSERT INTO adopter.other VALUES (currval('adopter.numbers'));`
	s := newPlacingShop(t, plainOrders+`; CREATE TABLE adopter.other (id int)`)
	consumer := connect(t, s.consumerURL)

	for name, body := range map[string]string{
		"the header has the id": writeOrder + writeOther + writeOther,
		"an item has the id":    `PERFORM nextval('adopter.numbers');` + writeOther + writeOrder + writeOther,
		"the id is set last": `INSERT INTO adopter.orders VALUES (nextval('adopter.numbers'));` + writeOther + writeOther +
			`UPDATE adopter.orders SET rid = message ->> 'reservation_id' WHERE id = currval('adopter.numbers');`,
	} {
		s.define(t, body+deductStock)
		wantDeliveries(t, consumer, name, "ordered", "duplicate")
		s.define(t, body+deductStock+refuseBuyer)
		wantDeliveries(t, consumer, name+", refused", "refused", "too_late")
	}

	s.wantSold(t, 3)
	if rows := get[int](t, s.super, `SELECT count(*) FROM adopter.other`); rows != 6 {
		t.Errorf("three orders have %d rows in the other table, want two each", rows)
	}
}

func TestPlaceOrderWithAnOldSnapshotOrAFailedCommit(t *testing.T) {
	t.Parallel()
	s := newPlacingShop(t, plainOrders)
	consumer := connect(t, s.consumerURL)

	for _, level := range []string{"REPEATABLE READ", "SERIALIZABLE"} {
		exec(t, consumer, `BEGIN ISOLATION LEVEL `+level+`; SELECT`)
		s.fence(t, level)
		wantDeliveries(t, consumer, level, "40001")
		exec(t, consumer, `ROLLBACK; SET default_transaction_isolation = '`+level+`'`)
		wantDeliveries(t, consumer, level, "too_late")
	}

	exec(t, s.owner, `ALTER TABLE adopter.orders ADD UNIQUE (buyer) DEFERRABLE INITIALLY DEFERRED`)
	wantDeliveries(t, consumer, "first", "ordered")
	wantDeliveries(t, consumer, "second", "23505", "23505")

	s.define(t, `PERFORM seckill.refuse(repeat('long ', 10000));`)
	wantDeliveries(t, consumer, "second", "refused")
	s.wantSold(t, 1)
}

// A session plans its statements while the claims are few, and keeps those plans until the next ANALYZE.
func TestAnOrderReadsOnlyItsOwnClaim(t *testing.T) {
	t.Parallel()
	const (
		orders      = 200
		entriesRead = `SELECT sum(pg_stat_get_xact_tuples_returned(indexrelid))::int FROM pg_index WHERE indrelid = 'seckill.reservation_claim'::regclass`
	)

	s := newPlacingShop(t, plainOrders)
	s.define(t, writeOrder+`UPDATE adopter.orders SET id = -id WHERE rid = message ->> 'reservation_id';`)

	exec(t, s.super, `BEGIN`)
	before := get[int](t, s.super, entriesRead)

	for i := range orders {
		wantDeliveries(t, s.super, strconv.Itoa(i), "ordered")
	}

	if read := get[int](t, s.super, entriesRead) - before; read > 10*orders {
		t.Errorf("%d orders read %d index entries of claims", orders, read)
	}

	exec(t, s.super, `COMMIT`)
}

func TestAMessagesBucketIsReadAsAScopeIs(t *testing.T) {
	t.Parallel()
	const fromMessage = `SELECT concat_ws(' ', activity_id, sku_id, activity_version, bucket_id)
		FROM seckill.message_claim(jsonb_build_object('activity_id', $1::text, 'sku_id', $2::text, 'activity_version', $3::text, 'bucket_id', $4::text), 'ORDER', NULL)`
	const fromScope = `SELECT concat_ws(' ', activity_id, sku_id, activity_version, bucket_id) FROM seckill.parse_scope(format('a:%s:s:%s:v:%s:b:%s', $1::text, $2::text, $3::text, $4::text))`

	s := newShop(t, plainOrders)
	values := []string{"", "0", "00", "7", "-1", "1.0", "a_.-Z", "a:b", "秒", "7\n", " 7", strings.Repeat("9", 16), strings.Repeat("9", 17), strings.Repeat("a", 128), strings.Repeat("a", 129)}

	for field := range 4 {
		for _, value := range values {
			fields := []any{"a", "s", "2", "3"}
			fields[field] = value

			var want string
			if err := s.super.QueryRow(t.Context(), fromScope, fields...).Scan(&want); err != nil && state(err) != "22023" {
				t.Fatal(err)
			}

			if got := get[string](t, s.super, fromMessage, fields...); got != want {
				t.Errorf("%q: the claim has %q, want %q", fields, got, want)
			}
		}
	}
}

func TestTheProgressSettingGetsNoOrderPastAClaim(t *testing.T) {
	t.Parallel()
	s := newPlacingShop(t, plainOrders)
	consumer := connect(t, s.consumerURL)
	s.fence(t, "fenced")
	wantDeliveries(t, consumer, "ordered", "ordered")

	for id, want := range map[string]string{"fenced": "SK001", "ordered": "SK002"} {
		exec(t, consumer, `SELECT set_config('seckill.order_progress', $1, false)`, "claimed "+id)
		refused(t, consumer, want, `INSERT INTO adopter.orders VALUES (100, $1)`, id)
	}

	s.define(t, ``)
	exec(t, consumer, `SELECT set_config('seckill.order_progress', 'ordered new', false)`)
	wantDeliveries(t, consumer, "new", "SK101")
}
