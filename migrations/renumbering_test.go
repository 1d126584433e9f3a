//go:build integration

package migrations_test

import (
	"slices"
	"testing"
)

func TestTheClaimFollowsTheOrdersNumber(t *testing.T) {
	t.Parallel()
	const partitions = ` PARTITION BY LIST (paid); CREATE TABLE adopter.open PARTITION OF adopter.orders FOR VALUES IN (false);
		CREATE TABLE adopter.paid PARTITION OF adopter.orders FOR VALUES IN (true)`
	const (
		table     = `CREATE TABLE adopter.orders (rid text, buyer text, paid boolean DEFAULT false, id text `
		given     = table + `DEFAULT 'new')`
		generated = table + `GENERATED ALWAYS AS (CASE WHEN paid THEN 'ORD-1' ELSE 'new' END) STORED)`
	)
	for name, tt := range map[string]struct{ tables, pay string }{
		"in place":                          {given, `paid = true, id = 'ORD-1'`},
		"into another partition":            {given + partitions, `paid = true, id = 'ORD-1'`},
		"generated":                         {generated, `paid = true`},
		"generated, into another partition": {generated + partitions, `paid = true`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, tt.tables)
			const insert = `INSERT INTO adopter.orders (rid) VALUES ('r1')`
			exec(t, s.consumer, insert)
			for range 2 {
				exec(t, s.consumer, `UPDATE adopter.orders SET `+tt.pay)
				s.wantOrders(t, "r1/ORD-1")
			}
			refused(t, s.consumer, "SK002", insert)
			exec(t, s.consumer, `DELETE FROM adopter.orders`)
			refused(t, s.consumer, "SK002", insert)
		})
	}
}

// The first release's triggers do not run when an order is renumbered.
func TestTheDaemonCorrectsOrderNumbers(t *testing.T) {
	t.Parallel()
	s := upgradedShop(t, plainOrders)
	s.fence(t, "fenced")
	exec(t, s.consumer, `INSERT INTO adopter.orders VALUES (1, 'one', 'a'), (2, 'two', 'a'), (2, 'two', 'b'), (3, 'held', 'a'), (4, 'gone', 'a'), (5, 'same', 'b');
		UPDATE adopter.orders SET id = id + 10 WHERE buyer = 'a'; DELETE FROM adopter.orders WHERE rid = 'gone'`)
	const correct = `SELECT seckill.correct_order_numbers('{one,two,held,gone,same,fenced,unknown}')`
	exec(t, s.super, `BEGIN; SELECT FROM seckill.reservation_claim WHERE reservation_id = 'held' FOR UPDATE`)
	if got := all(t, s.daemon, correct); !slices.Equal(got, []string{"one"}) {
		t.Errorf("corrected %v", got)
	}
	if got := all(t, s.super, correct); !slices.Equal(got, []string{"held"}) {
		t.Errorf("corrected by who holds it: %v", got)
	}
	if claims := s.claims(t); claims["one"] != "ORDER:11" || claims["two"] != "ORDER:2" || claims["gone"] != "ORDER:4" {
		t.Errorf("claims: %v", claims)
	}
	refused(t, s.super, "23001", `UPDATE seckill.reservation_claim SET order_id = 'x' WHERE reservation_id = 'same'`)
}

func TestEarlierTriggersRefuseANewNumberInAnotherPartition(t *testing.T) {
	t.Parallel()
	s := upgradedShop(t, `CREATE TABLE adopter.orders (id bigint, rid text, buyer text) PARTITION BY LIST (id);
		CREATE TABLE adopter.one PARTITION OF adopter.orders FOR VALUES IN (1);
		CREATE TABLE adopter.two PARTITION OF adopter.orders FOR VALUES IN (2)`)
	exec(t, s.consumer, `INSERT INTO adopter.orders VALUES (1, 'r1', 'a')`)
	const move = `UPDATE adopter.orders SET id = 2`
	refused(t, s.consumer, "SK002", move)
	s.wantWarnings(t, "another partition fails with SK002", installFence)
	exec(t, s.super, installFence)
	exec(t, s.consumer, move)
}
