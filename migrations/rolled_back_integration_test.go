//go:build integration

package migrations_test

import "testing"

// The consumer has no privilege in the seckill schema. It inserts a deleted order again while an approval holds the claim.
func TestADeletedOrderCannotOvertakeItsFence(t *testing.T) {
	t.Parallel()
	const (
		insert = `INSERT INTO adopter.orders VALUES ('o1', 'r1', 1)`
		lock   = `SELECT FROM seckill.reservation_claim FOR UPDATE` // the first step of the function
		fence  = `SELECT seckill.fence_missing_orders('{r1}', 'test', 'a:1:s:2:v:3:b:4')`
	)
	for name, c := range map[string]struct{ isolation, before, after, want string }{
		"between lock and update":     {"read committed", lock, fence + "; COMMIT", "SK001"},
		"after the update":            {"read committed", fence, "COMMIT", "SK001"},
		"with an older snapshot":      {"repeatable read", lock, fence + "; COMMIT", "40001"},
		"serializable":                {"serializable", fence, "COMMIT", "40001"},
		"the approval is rolled back": {"read committed", fence, "ROLLBACK", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := newOrders(t)
			exec(t, a.consumer, insert)
			exec(t, a.consumer, `DELETE FROM adopter.orders`)
			exec(t, a.consumer, `SET default_transaction_isolation = '`+c.isolation+`'`)
			approval := connect(t, a.url)
			exec(t, approval, "BEGIN; "+c.before)
			inserted := make(chan error, 1)
			go func() {
				_, err := a.consumer.Exec(t.Context(), insert)
				inserted <- err
			}()
			waitFor(t, a.super, `SELECT EXISTS (SELECT FROM pg_stat_activity WHERE datname = current_database() AND wait_event = 'transactionid')`)
			exec(t, approval, c.after)
			if err := <-inserted; state(err) != c.want {
				t.Errorf("the insert: %v; want SQLSTATE %q", err, c.want)
			}
			if ordered := a.claims(t)["r1"] == "ORDER:o1"; ordered != (c.want == "") {
				t.Errorf("the claims: %v", a.claims(t))
			}
		})
	}
}
