//go:build integration

package daemon_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/health/status"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/reconcile"
)

// Two detectors each have a problem to report, and PostgreSQL refuses the task of one.
func TestAFailingDetectorIsReportedAndStopsNothing(t *testing.T) {
	t.Parallel()
	for failing, kinds := range map[taskkind.Closer]struct{ job, refused, opened string }{
		taskkind.StockRowWatch:  {daemon.JobImpact, reconcile.CheckOffersTooMany, taskkind.TaskAllRejected},
		taskkind.RejectionWatch: {daemon.JobEarlyRecovery, taskkind.TaskAllRejected, reconcile.CheckOffersTooMany},
	} {
		t.Run(string(failing), func(t *testing.T) {
			t.Parallel()
			s := newSale(t, stacktest.Shared(t))
			s.exec(`UPDATE shop.stock SET sku_id = 'other'`)
			s.beside(200).rejectBuyers(100, true)
			s.exec(`ALTER TABLE seckill.manual_task ADD CHECK (kind <> '` + kinds.refused + `')`)

			s.serve()

			var record pgstore.Job
			s.eventually(patience, func() error {
				jobs, err := s.operator().Jobs.List(t.Context())
				i := slices.IndexFunc(jobs, func(j pgstore.Job) bool { return j.Name == kinds.job })
				if i < 0 || len(s.tasksOf(kinds.opened)) == 0 {
					return fmt.Errorf("the job has not run, or no task %s is among %v: %w", kinds.opened, s.tasks(), err)
				}
				record = jobs[i]
				return nil
			})

			if record.LastSuccessAt.IsZero() || !strings.HasPrefix(record.LastError, "detector "+string(failing)) {
				t.Errorf("the job's record is %+v", record)
			}

			summary := s.open().StatusSummary(t.Context())
			if !slices.Contains(summary.Conditions, status.Condition{Type: status.UnitsUnsold, Status: "false"}) {
				t.Errorf("the stock was not measured: %+v", summary.Conditions)
			}
			if !strings.Contains(fmt.Sprint(summary.Troubles()), "A detector of the job `"+kinds.job+"` has failed") {
				t.Errorf("nobody is notified: %v", summary.Troubles())
			}
		})
	}
}

func TestAFailingStockRowDetectorRulesOutNoHarm(t *testing.T) {
	t.Parallel()

	s := newSale(t, stacktest.Shared(t))
	s.exec(`UPDATE shop.stock SET sku_id = 'other'`)
	s.exec(`ALTER TABLE seckill.manual_task ADD CHECK (kind <> '` + reconcile.CheckOffersTooMany + `')`)

	wantAfterRestart := func(want string) {
		t.Helper()

		d := s.open()
		_, err := d.Step(t.Context(), daemon.JobImpact)

		conditions := d.StatusSummary(t.Context()).Conditions
		if !slices.ContainsFunc(conditions, func(c status.Condition) bool { return c.Type == status.OrdersWithoutStock && c.Status == want }) {
			t.Errorf("want %s, got %+v after the error %v", want, conditions, err)
		}
	}

	wantAfterRestart("unknown")

	firing := pgstore.StockImpact{Lacking: []pgstore.SaleImpact{{Sale: s.scope.VersionID(), Units: 1, Lasted: time.Hour}}}
	if err := s.open().Postgres.NoteStockImpact(t.Context(), firing); err != nil {
		t.Fatal(err)
	}
	wantAfterRestart("true")

	s.exec(`UPDATE shop.stock SET sku_id = $1`, s.scope.SKUID)
	wantAfterRestart("false")
}
