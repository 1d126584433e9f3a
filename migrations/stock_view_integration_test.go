//go:build integration

package migrations_test

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/migrations"
)

const (
	stockTable = `; CREATE TABLE adopter.stock (sku text COLLATE "C", free int); INSERT INTO adopter.stock VALUES ('1', 7)`
	stockView  = `DROP VIEW IF EXISTS seckill.stock_evidence CASCADE;
		CREATE VIEW seckill.stock_evidence WITH (security_barrier) AS
			SELECT sku AS sku_id, free, (SELECT max(activity_version) FROM seckill.scope_allocation AS v WHERE v.sku_id = sku::text) AS activity_version
			FROM adopter.stock;
		ALTER VIEW seckill.stock_evidence OWNER TO test_adopter_migrator;
		COMMENT ON VIEW seckill.stock_evidence IS 'ours';
		GRANT SELECT ON seckill.stock_evidence TO seckill_daemon, adopter_consumer;`
	readStock = `SELECT free::int FROM seckill.stock_evidence WHERE sku_id = '1'`

	// stockTraits are what the shop and the daemons rely on, besides the rows.
	stockTraits = `SELECT concat(relowner, relacl, reloptions, obj_description(oid, 'pg_class'),
			ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = c.oid ORDER BY attnum),
			EXISTS (SELECT FROM pg_depend JOIN pg_rewrite AS r ON r.oid = objid WHERE ev_class = c.oid AND refobjid = 'seckill.scope_allocation'::regclass))
		FROM pg_class AS c WHERE oid = 'seckill.stock_evidence'::regclass`
)

func TestWhateverEndsASuspensionRestoresTheStockView(t *testing.T) {
	t.Parallel()

	s := shopAt(t, 650)
	exec(t, s.owner, plainOrders+stockTable)
	exec(t, s.super, stockView)
	before := get[string](t, s.super, stockTraits)

	if _, err := migrations.Up(t.Context(), s.url, migrations.Options{}); err != nil { // by an administrator, without the owner's role
		t.Fatal(err)
	}
	s.installView(t, ordersQuery)

	for name, end := range map[string]func(){
		"resuming":     func() { exec(t, s.owner, `SELECT seckill.resume_evidence()`) },
		"a new SELECT": func() { s.installView(t, ordersQuery) },
		"resuming after a view made by hand": func() {
			exec(t, s.super, `CREATE OR REPLACE VIEW seckill.order_evidence AS `+ordersQuery+`; SELECT seckill.resume_evidence()`)
		},
	} {
		for _, newType := range []string{"int", "bigint", "int"} {
			exec(t, s.owner, `SELECT seckill.suspend_evidence(); SELECT seckill.suspend_evidence(); ALTER TABLE adopter.stock ALTER free TYPE `+newType)
			refused(t, s.daemon, "SK015", readStock)
			during := get[string](t, s.super, stockTraits)

			end()

			after := get[string](t, s.super, stockTraits)
			if free := get[int](t, s.daemon, readStock); free != 7 || during != before || after != before {
				t.Errorf("%s, %s: %d units; the view was %s, then %s, and is %s", name, newType, free, before, during, after)
			}
		}
	}
}

func TestTheOrderViewReturnsWhateverBecameOfTheStockView(t *testing.T) {
	t.Parallel()

	const report = `CREATE VIEW adopter.report AS TABLE seckill.stock_evidence`
	s := newShop(t, plainOrders+stockTable)

	for name, c := range map[string]struct {
		before, meanwhile, warning, state string
		free                              int
	}{
		"dropped":         {meanwhile: `DROP VIEW seckill.stock_evidence`, state: "42P01"},
		"replaced":        {meanwhile: strings.Replace(stockView, " free,", " 3 AS free,", 1), free: 3},
		"another role's":  {before: `ALTER VIEW seckill.stock_evidence OWNER TO CURRENT_USER`, warning: "skipped", free: 7},
		"a column gone":   {meanwhile: `ALTER TABLE adopter.stock DROP free`, warning: "no longer fits", state: "SK015"},
		"numeric ids":     {meanwhile: `ALTER TABLE adopter.stock ALTER sku TYPE bigint USING sku::bigint`, free: 7},
		"locked":          {meanwhile: `BEGIN; LOCK adopter.stock`, warning: "locked", state: "SK015"},
		"in use":          {before: report, free: 7},
		"in use, retyped": {before: report, meanwhile: `ALTER TABLE adopter.stock ALTER free TYPE bigint`, warning: "no longer fits", state: "SK015"},
	} {
		t.Run(name, func(t *testing.T) {
			exec(t, s.owner, `DROP TABLE adopter.stock CASCADE`+stockTable)
			exec(t, s.super, stockView+c.before)

			suspended, err := migrations.SuspendEvidence(t.Context(), s.migrateURL, nil)
			if err != nil {
				t.Fatal(err)
			}

			exec(t, s.super, c.meanwhile)
			defer exec(t, s.super, `ROLLBACK`)

			resumed, err := migrations.ResumeEvidence(t.Context(), s.migrateURL, nil)
			if err != nil {
				t.Fatal(err)
			}
			s.wantProblems(t)

			said := strings.Join(append(suspended.Warnings, resumed.Warnings...), "\n")
			if !strings.Contains(said, c.warning) || (said != "" && c.warning == "") {
				t.Errorf("the warnings are %q, want %q", said, c.warning)
			}

			var free int
			if err := s.daemon.QueryRow(t.Context(), readStock).Scan(&free); state(err) != c.state || free != c.free {
				t.Errorf("%d units, %v", free, err)
			}
		})
	}
}
