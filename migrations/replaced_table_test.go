package migrations_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/seckill/reconciler/migrations"
)

const (
	copyOrders = `CREATE TABLE adopter.copy AS TABLE adopter.orders;`
	swapOrders = `ALTER TABLE adopter.orders RENAME TO retired; ALTER TABLE adopter.copy RENAME TO orders;`
)

// followAdvice runs the commands that the first problem lists. Releases must
// stay stopped until the view is replaced.
func (s shop) followAdvice(t *testing.T, query string) {
	t.Helper()
	problem := get[string](t, s.daemon, `SELECT seckill.fence_problems() LIMIT 1`)
	_, commands, found := strings.Cut(problem, "in this order: ")
	if !found {
		t.Fatalf("no commands in %q", problem)
	}
	for command := range strings.SplitSeq(commands, "; ") {
		if command == "reconciler migrate evidence FILE" {
			s.wantProblems(t, command)
			s.installView(t, query)
		} else {
			exec(t, s.owner, command)
		}
	}
	s.wantWarnings(t)
}

func TestAReplacedOrderTableStopsReleases(t *testing.T) {
	t.Parallel()
	const parent = `CREATE TABLE adopter.parent (LIKE adopter.orders) PARTITION BY RANGE (id);
		CREATE TABLE adopter.later PARTITION OF adopter.parent DEFAULT;
		ALTER TABLE adopter.parent ATTACH PARTITION adopter.orders FOR VALUES FROM (0) TO (2);`
	for name, tt := range map[string]struct{ change, table string }{
		"swapped":                 {copyOrders + swapOrders, "adopter.orders"},
		"swapped and dropped":     {copyOrders + swapOrders + `DROP TABLE adopter.retired CASCADE`, "adopter.orders"},
		"attached":                {parent, "adopter.parent"},
		"renamed and attached":    {parent + `ALTER TABLE adopter.orders RENAME TO first; ALTER TABLE adopter.parent RENAME TO orders`, "adopter.orders"},
		"made a child of another": {`CREATE TABLE adopter.parent (LIKE adopter.orders); ALTER TABLE adopter.orders INHERIT adopter.parent`, "adopter.parent"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := upgradedShop(t, plainOrders, `INSERT INTO adopter.orders VALUES (1, 'r1')`)
			s.fence(t, "fenced")
			exec(t, s.owner, tt.change)
			exec(t, s.consumer, `INSERT INTO `+tt.table+` VALUES (2, 'r2')`)
			s.wantProblems(t, tt.table, "go unseen")
			s.followAdvice(t, strings.Replace(ordersQuery, "adopter.orders", tt.table, 1))
			s.wantOrders(t, "r1/1", "r2/2")
			refused(t, s.consumer, "SK001", `INSERT INTO adopter.orders VALUES (0, 'fenced')`)
			refused(t, s.consumer, "SK001", `INSERT INTO `+tt.table+` VALUES (3, 'fenced')`)
		})
	}
}

func TestACopyThatWasFencedBeforeTheSwapIsWatchedToo(t *testing.T) {
	t.Parallel()
	s := newShop(t, plainOrders)
	exec(t, s.owner, copyOrders+strings.Replace(installFence, "adopter.orders", "adopter.copy", 1))
	s.wantWarnings(t, "does not read adopter.copy")
	exec(t, s.owner, swapOrders)
	s.followAdvice(t, ordersQuery)

	exec(t, s.owner, `DROP TABLE adopter.retired;`+copyOrders)
	s.wantWarnings(t)
	exec(t, s.owner, swapOrders)
	s.wantProblems(t, "go unseen")
	exec(t, s.owner, strings.Replace(installFence, "adopter.orders", "adopter.retired", 1))
	s.wantProblems(t, "go unseen")
}

func TestHarmlessChangesOfAnOrderTable(t *testing.T) {
	t.Parallel()
	s := newShop(t, `CREATE TABLE adopter.entity (id int); CREATE TABLE adopter.orders (rid text, buyer text) INHERITS (adopter.entity)`)
	s.wantWarnings(t)
	exec(t, s.owner, `ALTER TABLE adopter.orders RENAME TO purchases`)
	s.wantWarnings(t, "adopter.purchases was fenced under another name")
	exec(t, s.owner, `CREATE VIEW adopter.orders AS TABLE adopter.purchases`)
	confirm := strings.Replace(installFence, "adopter.orders", "adopter.purchases", 1)
	s.wantProblems(t, confirm)
	exec(t, s.owner, confirm)
	s.wantWarnings(t)
}

// A trigger's condition and the view stay with a column that is renamed.
func TestAReplacedReservationColumnStopsReleases(t *testing.T) {
	t.Parallel()
	newAndUpgraded(t, plainOrders, func(t *testing.T, s shop) {
		t.Helper()
		exec(t, s.owner, `ALTER TABLE adopter.orders RENAME rid TO retired; ALTER TABLE adopter.orders ADD rid text`)
		exec(t, s.consumer, `INSERT INTO adopter.orders (id, rid) VALUES (1, 'r1')`)
		s.wantProblems(t, installFence)
		exec(t, s.owner, installFence)
		exec(t, s.owner, backfillFence)
		if outcome, _ := s.fence(t, "r1"); outcome != "ORDER" {
			t.Errorf("the order in the new column: %s", outcome)
		}
	})
}

func TestRowSecurityIsNamedWithItsRemedy(t *testing.T) {
	t.Parallel()
	s := newShop(t, plainOrders)
	exec(t, s.owner, `ALTER TABLE adopter.orders ENABLE ROW LEVEL SECURITY;
		CREATE POLICY own ON adopter.orders USING (buyer = current_setting('app.buyer'))`)
	exec(t, s.consumer, `SET app.buyer = 'u1'; INSERT INTO adopter.orders VALUES (1, 'r1', 'u1')`)
	const remedy = "let its owner test_seckill_installer create a view"
	s.wantProblems(t, "row security on adopter.orders", remedy)
	for _, url := range []string{s.migrateURL, s.url} {
		_, err := migrations.InstallEvidence(t.Context(), url, ordersQuery)
		if refusal, ok := errors.AsType[*migrations.EvidenceError](err); !ok || !strings.Contains(refusal.Reason, remedy) {
			t.Errorf("migrate evidence: %v", err)
		}
	}

	exec(t, s.owner, `CREATE VIEW adopter.flash AS `+ordersQuery)
	s.installView(t, `SELECT * FROM adopter.flash`) //nolint:unqueryvet // as shops write it
	s.wantWarnings(t)
	s.wantOrders(t, "r1/1/u1")

	exec(t, s.owner, `ALTER TABLE adopter.orders FORCE ROW LEVEL SECURITY`)
	s.wantProblems(t, "ALTER TABLE adopter.orders NO FORCE ROW LEVEL SECURITY")
	exec(t, s.owner, `ALTER TABLE adopter.orders NO FORCE ROW LEVEL SECURITY; REVOKE SELECT ON adopter.flash FROM adopter_migrator`)
	s.wantProblems(t, "GRANT SELECT ON adopter.flash TO test_adopter_migrator")
}
