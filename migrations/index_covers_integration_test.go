//go:build integration

package migrations_test

import "testing"

func TestAnIndexCoversOnlyTheOrdersOfItsPredicateAndPartition(t *testing.T) {
	t.Parallel()

	s := newShop(t, plainOrders+` PARTITION BY LIST (id);
		CREATE TABLE adopter.first PARTITION OF adopter.orders FOR VALUES IN (1, 2);
		CREATE TABLE adopter.rest PARTITION OF adopter.orders DEFAULT;
		CREATE INDEX of_all ON adopter.orders (id) WHERE buyer LIKE 'a%';
		CREATE INDEX of_first ON adopter.first (buyer) WHERE buyer LIKE 'a%';
		INSERT INTO adopter.orders VALUES (1, 'r1', 'ann'), (2, 'r2', 'bob'), (3, 'r3', 'amy')`)

	for index, want := range map[string]string{"of_all": "r1 r3", "of_first": "r1"} {
		got := get[string](t, s.daemon, `SELECT string_agg(id, ' ' ORDER BY id) FROM unnest('{r1,r2,r3}'::text[]) AS id
			WHERE seckill.index_covers_orders((SELECT oid FROM pg_class WHERE relname = $1), ARRAY[id])`, index)
		if got != want {
			t.Errorf("%s covers %s, want %s", index, got, want)
		}
	}
}
