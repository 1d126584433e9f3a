//go:build integration

package migrations_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/seckill/reconciler/migrations"
)

func TestColumnsChangeTheirTypeWhileTheViewIsOff(t *testing.T) {
	t.Parallel()
	s := newShop(t, plainOrders)
	exec(t, s.super, `GRANT USAGE ON SCHEMA seckill TO adopter_consumer; GRANT SELECT ON seckill.order_evidence TO adopter_consumer`)
	exec(t, s.consumer, `INSERT INTO adopter.orders VALUES (1, 'r1', '7')`)
	const alter = `ALTER TABLE adopter.orders ALTER buyer TYPE int USING buyer::int`
	refused(t, s.owner, "0A000", alter)

	for range 2 {
		if _, err := migrations.SuspendEvidence(t.Context(), s.migrateURL, nil); err != nil {
			t.Fatal(err)
		}
	}
	exec(t, s.owner, `BEGIN; `+alter)
	s.wantProblems(t, "--resume")
	refused(t, s.daemon, "SK013", `SELECT FROM seckill.order_evidence WHERE reservation_id = 'r1'`)
	refused(t, s.consumer, "SK013", `SELECT FROM seckill.order_evidence`)
	exec(t, s.owner, `COMMIT`)
	exec(t, s.consumer, `INSERT INTO adopter.orders VALUES (2, 'r2', 8)`)

	exec(t, s.owner, `ALTER TABLE adopter.orders RENAME buyer TO customer`)
	_, err := migrations.ResumeEvidence(t.Context(), s.migrateURL, nil)
	if refusal, ok := errors.AsType[*migrations.EvidenceError](err); !ok || !strings.Contains(refusal.Reason, "migrate evidence FILE") {
		t.Errorf("a view that no longer fits: %v", err)
	}
	s.wantProblems(t, "--resume")
	exec(t, s.owner, `ALTER TABLE adopter.orders RENAME customer TO buyer`)

	for range 2 {
		if _, err := migrations.ResumeEvidence(t.Context(), s.migrateURL, nil); err != nil {
			t.Fatal(err)
		}
	}
	s.wantWarnings(t)
	s.wantOrders(t, "r1/1/7", "r2/2/8")
	if got := get[string](t, s.consumer, `SELECT pg_typeof(user_id)::text FROM seckill.order_evidence LIMIT 1`); got != "text" {
		t.Errorf("user_id is %s", got)
	}
}

// The tables that the view reads decide whose stock counts. The view's text decides whether it may be replaced.
func TestWhoseViewAndWhoseStock(t *testing.T) {
	t.Parallel()
	const (
		// An upgrade of PostgreSQL keeps the mark, but prints the view differently.
		upgraded = `COMMENT ON VIEW seckill.order_evidence IS 'seckill-reconciler shipped view 0123456789abcdef0123456789abcdef';`
		from     = `CREATE OR REPLACE VIEW seckill.order_evidence AS
			SELECT reservation_id, order_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id, true AS active, created_at, false AS paid FROM `
	)
	a := newAdopter(t)
	exec(t, a.super, `CREATE TABLE adopter.orders (LIKE shop.orders); CREATE TABLE adopter.names (user_id text);
		INSERT INTO seckill.lookup_table (relation, reason) VALUES ('adopter.names', 'names')`)
	for name, tt := range map[string]struct {
		change             string
		shipped, reference bool
	}{
		"upgraded":                   {upgraded, true, true},
		"upgraded without orders":    {`SELECT seckill.ship_evidence('SELECT * FROM seckill.no_evidence()');` + upgraded, true, false}, //nolint:unqueryvet // the released text
		"upgraded and edited":        {upgraded + from + `shop.orders`, false, true},
		"joined to a lookup table":   {from + `shop.orders LEFT JOIN adopter.names USING (user_id)`, false, true},
		"other orders":               {from + `adopter.orders`, false, false},
		"other orders too":           {from + `(TABLE shop.orders UNION ALL TABLE adopter.orders) AS o`, false, false},
		"a shop's own schema shop":   {`DROP TABLE seckill.reference_version;` + from + `shop.orders`, false, false},
		"taken off":                  {`SELECT seckill.suspend_evidence()`, false, true},
		"taken off and put back":     {`SELECT seckill.suspend_evidence(), seckill.resume_evidence()`, true, true},
		"taken off and made by hand": {`SELECT seckill.suspend_evidence();` + from + `adopter.orders; SELECT seckill.resume_evidence()`, false, false},
	} {
		exec(t, a.super, `BEGIN; `+tt.change+`; SET LOCAL ROLE seckill_daemon`)
		shipped, reference := get[bool](t, a.super, `SELECT seckill.evidence_is_shipped()`), get[bool](t, a.super, `SELECT seckill.reference_stock_counts()`)
		if shipped != tt.shipped || reference != tt.reference {
			t.Errorf("%s: shipped %v, shop.stock counts %v", name, shipped, reference)
		}
		exec(t, a.super, `ROLLBACK`)
	}
}
