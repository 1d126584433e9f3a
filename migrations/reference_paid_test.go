package migrations_test

import (
	"testing"

	"github.com/seckill/reconciler/migrations"
)

func TestTheReferenceViewTellsWhatIsPaid(t *testing.T) {
	t.Parallel()
	const (
		beforePaid = 520
		hasPaid    = `SELECT EXISTS (SELECT FROM pg_attribute WHERE attrelid = 'seckill.order_evidence'::regclass AND attname = 'paid')`
	)
	a := newAdopter(t)
	upgrade := func() {
		t.Helper()
		if _, err := migrations.Up(t.Context(), a.url, migrations.Options{}); err != nil {
			t.Fatal(err)
		}
	}
	if !get[bool](t, a.super, hasPaid) {
		t.Error("a new installation lacks the column")
	}

	downTo(t, a.url, beforePaid)
	exec(t, a.super, `GRANT SELECT ON seckill.order_evidence TO seckill_consumer; CREATE VIEW shop.own AS SELECT order_id FROM seckill.order_evidence;
		INSERT INTO shop.orders (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id, status)
		SELECT status, status, 'q', 'a', 's', 1, 0, status, status FROM unnest('{CREATED,PAID,CANCELLED}'::text[]) AS status`)
	upgrade()
	if paid := get[string](t, a.super, `SELECT string_agg(order_id, ' ') FROM seckill.order_evidence WHERE paid`); paid != "PAID" {
		t.Errorf("the paid orders are %q", paid)
	}
	if !get[bool](t, a.super, `SELECT has_table_privilege('seckill_consumer', 'seckill.order_evidence', 'SELECT') AND seckill.evidence_is_shipped()`) {
		t.Error("the upgraded view has lost a reader or its mark")
	}

	exec(t, a.super, `DROP VIEW shop.own`)
	downTo(t, a.url, beforePaid)
	exec(t, a.super, `COMMENT ON VIEW seckill.order_evidence IS 'our own'`)
	upgrade()
	if get[bool](t, a.super, hasPaid) {
		t.Error("an adopter's view was changed")
	}
}
