//go:build integration

package inspect

import (
	"slices"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/devstack/saletest"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/internal/pgauthority"
	"github.com/seckill/reconciler/reservation"
)

func TestLostCommitsAreADoubtUntilAReconciliationHasLooked(t *testing.T) {
	t.Parallel()

	shop := saletest.NewShop(t, stacktest.Shared(t), "seckill_daemon")
	store := shop.PostgresStore()

	begin := func(run string) {
		saletest.Exec(t, shop.DB, `INSERT INTO seckill.reconcile_run (run_id, mode, started_at, started_by) VALUES ($1, 'quick', clock_timestamp(), 'test')`, run)
	}
	finish := func(run string) {
		saletest.Exec(t, shop.DB, `UPDATE seckill.reconcile_run SET finished_at = clock_timestamp(), verdict = 'consistent' WHERE run_id = $1`, run)
	}
	haltBriefly := func(detail string) {
		halt := reservation.TaskReport{Kind: reservation.TaskPostgresChanged, Cause: "timeline_changed", Count: 1, Detail: detail}
		if err := store.ReportTasks(t.Context(), []reservation.TaskReport{halt}); err != nil {
			t.Fatal(err)
		}
		saletest.Exec(t, shop.DB, `UPDATE seckill.manual_task SET state = 'resolved', decided_at = clock_timestamp() WHERE state = 'open'`)
	}
	want := func(when, level string) {
		t.Helper()

		f := healthy()
		f.Postgres = store
		if err := f.readLastReconciliation(t.Context()); err != nil {
			t.Fatal(err)
		}

		h := f.summary()
		if h.Money.Level != level || strings.Contains(h.Next.Detail.EN, "reconciler reconcile") == (level == Good) {
			t.Errorf("%s: %s %s, want the level %s", when, h.Summary(), h.Next.Detail, level)
		}
		if slices.ContainsFunc(h.Troubles(), func(t Trouble) bool { return t.LostData }) == (level == Good) {
			t.Errorf("%s: the notifier is told %+v", when, h.Troubles())
		}
	}

	begin("first")
	finish("first")
	haltBriefly("")
	want("after a switchover that lost nothing", Good)

	begin("overtaken")
	haltBriefly(pgauthority.DetailLoss)
	want("after a loss", Warn)

	finish("overtaken")
	want("after a run that began before the loss", Warn)

	begin("later")
	want("during a later run", Warn)

	finish("later")
	want("after it", Good)
}
