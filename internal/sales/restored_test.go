//go:build integration

package sales_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// PostgreSQL is restored to a moment before `sale roll`. The registry lacks the version that Redis sells, and shows
// the old one as open. Both are reported until the new version is imported and the old one is closed again.
func TestRegistryRestoredToBeforeARoll(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.create()
	if _, err := b.Roll(t.Context(), sales.Roll{ActivityID: b.spec.ActivityID}, "test", ""); err != nil {
		t.Fatal(err)
	}
	b.exec(`DELETE FROM seckill.scope WHERE activity_id = $1 AND activity_version = 8`, b.spec.ActivityID)
	b.exec(`DELETE FROM seckill.scope_allocation WHERE activity_id = $1 AND activity_version = 8`, b.spec.ActivityID)
	b.exec(`UPDATE seckill.scope SET state = 'ACTIVE' WHERE activity_id = $1`, b.spec.ActivityID)
	want := map[string]int{reconcile.CheckUnregisteredScope: 1, reconcile.CheckStateRegressed: int(b.spec.Buckets)}
	b.wantFindings(want)
	if _, err := b.CloseBuckets(t.Context(), b.spec.Scopes(), "test", "as it was"); err != nil {
		t.Fatal(err)
	}
	if err := b.Import(t.Context(), b.spec.ActivityID, b.spec.SKUID, 8, b.spec.Buckets, "test"); err != nil {
		t.Fatal(err)
	}
	b.wantFindings(map[string]int{})
}

// wantFindings compares registry and Redis, and checks the number of findings by check.
func (b bench) wantFindings(want map[string]int) {
	b.t.Helper()
	report, err := (&reconcile.Reconciler{Registry: b.Postgres.Registry, Stocks: b.Redis, Orders: b.Postgres}).Run(b.t.Context(), reconcile.Options{
		Filter: reservation.Selection{ActivityID: b.spec.ActivityID}, Settle: 10 * time.Millisecond,
		Checks: []string{reconcile.CheckUnregisteredScope, reconcile.CheckStateRegressed},
	})
	if err != nil {
		b.t.Fatal(err)
	}
	got := map[string]int{}
	for _, f := range report.Findings {
		got[f.Check]++
	}
	if diff := cmp.Diff(want, got); diff != "" || len(report.Incomplete) > 0 {
		b.t.Errorf("%s: (-want +got):\n%s\n%+v %+v", report.Verdict, diff, report.Findings, report.Incomplete)
	}
}
