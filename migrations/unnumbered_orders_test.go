//go:build integration

package migrations_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/seckill/reconciler/migrations"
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

func TestAnUnnumberedOrderAdmitsNoDuplicate(t *testing.T) {
	t.Parallel()
	a := newAdopter(t)
	const partitioned = `, PRIMARY KEY (id)) PARTITION BY RANGE (id); CREATE TABLE adopter.NAME_rest PARTITION OF adopter.NAME DEFAULT`
	for name, definition := range map[string]string{
		"plain":           `no text NOT NULL DEFAULT '', PRIMARY KEY (id))`,
		"padded":          `no char(8) DEFAULT '', PRIMARY KEY (id))`,
		"keyless":         `no text DEFAULT '')`,
		"partitioned":     `no text DEFAULT ''` + partitioned,
		"generated_empty": `no text GENERATED ALWAYS AS (coalesce(serial, '')) STORED` + partitioned,
		"generated_null":  `no text GENERATED ALWAYS AS (serial) STORED` + partitioned,
	} {
		sql := strings.NewReplacer("NAME", name).Replace
		exec(t, a.owner, sql(`CREATE TABLE adopter.NAME (id int, hold text, paid boolean, serial text, `+definition))
		insert := sql(`INSERT INTO adopter.NAME (id, hold) VALUES ($1, 'NAME-' || $2)`)
		exec(t, a.consumer, insert, 1, "existing")
		exec(t, a.owner, sql(`SELECT seckill.install_order_fence('adopter.NAME', 'hold', 'no')`))
		exec(t, a.owner, sql(`CALL seckill.backfill_order_fence('adopter.NAME')`))
		exec(t, a.consumer, insert, 2, "new")
		if got := get[string](t, a.super, sql(`SELECT order_id FROM seckill.claim_reservation('NAME-claimed', '')`)); got != "" {
			t.Errorf("%s: claim_reservation returns the number %q", name, got)
		}
		exec(t, a.consumer, insert, 3, "claimed")
		for range 2 {
			for _, hold := range []string{"existing", "new", "claimed"} {
				refused(t, a.consumer, "SK002", insert, 4, hold)
			}
			exec(t, a.consumer, sql(`UPDATE adopter.NAME SET paid = true`))
		}
	}
	for _, number := range []string{"SO1", ""} {
		exec(t, a.consumer, `UPDATE adopter.plain SET no = $1 WHERE id = 2`, number)
		if got := a.claims(t)["plain-new"]; got != "ORDER:"+number {
			t.Errorf("the claim is %q after the number became %q", got, number)
		}
		refused(t, a.consumer, "SK002", `INSERT INTO adopter.plain (id, hold) VALUES (4, 'plain-new')`)
	}
}

func TestAnUpgradeKeepsTheLinesOfAnUnnumberedOrderTogether(t *testing.T) {
	t.Parallel()
	s := shopAt(t, 370)
	exec(t, s.owner, `CREATE TABLE adopter.heads (id int, no text); INSERT INTO adopter.heads VALUES (1, ''), (2, ''), (3, 'SO3');
		CREATE TABLE adopter.lines (id int PRIMARY KEY, head int, hold text, seckill_order_id text);
		SELECT seckill.install_order_fence('adopter.lines', 'hold', 'seckill_order_id')`)
	// These are the assignments that 0.5.0 generates.
	exec(t, connect(t, s.migrateURL), `CREATE FUNCTION seckill.fill_fence_columns() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$ BEGIN
		NEW.seckill_order_id := coalesce('pk' || '-' || NEW.head::text, NEW.hold::text);
		NEW.seckill_order_id := coalesce((SELECT t.no::text FROM adopter.heads AS t WHERE t.id = NEW.head LIMIT 1), NEW.seckill_order_id);
		RETURN NEW; END $$`)
	exec(t, s.super, `CREATE TRIGGER zzz_seckill_fill_insert BEFORE INSERT ON adopter.lines FOR EACH ROW EXECUTE FUNCTION seckill.fill_fence_columns()`)
	exec(t, s.consumer, `INSERT INTO adopter.lines VALUES (1, 1, 'before'), (2, 1, 'before')`)
	if _, err := migrations.Up(t.Context(), s.migrateURL, migrations.Options{}); err != nil {
		t.Fatal(err)
	}

	exec(t, s.consumer, `INSERT INTO adopter.lines VALUES (3, 2, 'after'), (4, 2, 'after'), (5, 3, 'numbered')`)
	refused(t, s.consumer, "SK002", `INSERT INTO adopter.lines VALUES (6, 1, 'after')`)
	refused(t, s.consumer, "SK002", `INSERT INTO adopter.lines VALUES (6, 2, 'before')`)
	if diff := cmp.Diff(map[string]string{"before": "ORDER:", "after": "ORDER:pk-2", "numbered": "ORDER:SO3"}, s.claims(t)); diff != "" {
		t.Errorf("claims (-want +got):\n%s", diff)
	}
}
