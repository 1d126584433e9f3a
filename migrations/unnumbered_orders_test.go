package migrations_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestAnOrderWithoutANumberIsKnownByItsKey(t *testing.T) {
	t.Parallel()
	a := newAdopter(t)
	exec(t, a.owner, `CREATE TABLE adopter.orders (tenant int DEFAULT 7, "Id" int, hold text, no text, PRIMARY KEY (tenant, "Id")) PARTITION BY LIST (tenant);
		CREATE TABLE adopter.rest PARTITION OF adopter.orders DEFAULT;
		CREATE TABLE adopter.keyless (hold text, no text);
		INSERT INTO adopter.orders VALUES (7, 0, 'existing', NULL);
		SELECT seckill.install_order_fence('adopter.orders', 'hold', 'no'), seckill.install_order_fence('adopter.keyless', 'hold', 'no')`)
	exec(t, a.owner, `CALL seckill.backfill_order_fence('adopter.orders')`)
	a.fence(t, "released")
	const insert = `INSERT INTO adopter.orders ("Id", hold) VALUES ($1, $2)`
	exec(t, a.consumer, insert, 1, "numbered")
	exec(t, a.consumer, `UPDATE adopter.orders SET no = 'SO1' WHERE hold = 'numbered'`)
	exec(t, a.consumer, insert, 2, "unnumbered")
	refused(t, a.consumer, "SK002", insert, 3, "numbered")
	refused(t, a.consumer, "SK002", insert, 3, "unnumbered")
	refused(t, a.consumer, "SK002", insert, 3, "existing")
	refused(t, a.consumer, "SK001", insert, 3, "released")
	refused(t, a.consumer, "23502", `INSERT INTO adopter.keyless VALUES ('other', NULL)`)
	if _, won := a.fence(t, "unnumbered"); won {
		t.Error("a reservation with an order was fenced")
	}
	if diff := cmp.Diff(map[string]string{"existing": "ORDER:existing", "numbered": "ORDER:SO1", "unnumbered": "ORDER:pk-7-2", "released": "FENCED"}, a.claims(t)); diff != "" {
		t.Errorf("claims (-want +got):\n%s", diff)
	}
	exec(t, a.owner, `ALTER TABLE adopter.orders RENAME no TO number`)
	refused(t, a.consumer, "42703", insert, 3, "other")
}
