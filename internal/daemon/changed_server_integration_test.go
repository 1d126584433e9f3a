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

	const (
		none    = "No financial risk detected."
		unknown = "The financial risk cannot be checked."
	)

	for name, c := range map[string]struct{ change, afterCheck string }{
		"failover":         {`timeline = timeline + 1`, none},
		"restore":          {`wal_position = wal_position - 1`, unknown}, // it has lost commits
		"another cluster":  {`system_identifier = system_identifier - 1`, none},
		"another database": {`database_oid = 1`, none},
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

			s.steps(d, daemon.JobRefence, daemon.JobImpact)
			wantRisk("before the change", none)

			s.exec(`UPDATE seckill.server_identity SET ` + c.change)
			wantRisk("before a check", unknown)

			s.steps(s.open(), daemon.JobRefence, daemon.JobRefence)
			wantRisk("after a check", c.afterCheck)
		})
	}
}
