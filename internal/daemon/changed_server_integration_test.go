//go:build integration

package daemon_test

import (
	"testing"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
)

// Only a daemon's check shows whether a failover has lost commits, and that may come seconds later, or never.
func TestTheFinancialRiskIsUnknownUntilAChangedPostgresIsChecked(t *testing.T) {
	t.Parallel()

	for name, change := range map[string]string{
		"failover":         `timeline = timeline + 1`,
		"restored volume":  `wal_position = 'FFFF/0'`,
		"restored dump":    `system_identifier = system_identifier - 1`,
		"another database": `database_oid = 1`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := newSale(t, stacktest.Shared(t))
			d := s.open()
			wantRisk := func(when, want string) {
				t.Helper()

				if got := d.StatusSummary(t.Context()).Money.Short.EN; got != want {
					t.Errorf("%s: %q, want %q", when, got, want)
				}
			}

			const none = "No financial risk detected."

			s.steps(d, daemon.JobRefence, daemon.JobImpact)
			wantRisk("before the change", none)

			s.exec(`UPDATE seckill.server_identity SET ` + change)
			wantRisk("before a check", "The financial risk cannot be checked.")

			s.steps(s.open(), daemon.JobRefence, daemon.JobRefence)
			wantRisk("after a check that found no loss", none)
		})
	}
}
