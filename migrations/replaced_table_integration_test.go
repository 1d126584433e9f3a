//go:build integration

package migrations_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/seckill/reconciler/migrations"
)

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
		_, err := migrations.InstallEvidence(t.Context(), url, ordersQuery, nil)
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
