package migrations_test

import (
	"strings"
	"testing"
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
