//go:build integration

package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/reconcile"
)

func TestTheSummaryCountsWhatTheLastReconciliationDidNotCheck(t *testing.T) {
	t.Parallel()

	store := saletest.NewShop(t, stacktest.Shared(t), "seckill_daemon").PostgresStore()

	for _, c := range []struct {
		lost int
		ends string
	}{
		{1, "just now. That run did not check 1 bucket of an ended sale in Redis, which had lost it."},
		{450, "just now. That run did not check 450 buckets of ended sales in Redis, which had lost them."}, // more than a report lists
		{0, "were reconciled just now."},
	} {
		report := &reconcile.Report{RunID: fmt.Sprint("lost-", c.lost), Verdict: reconcile.VerdictConsistent, FinishedAt: time.Now()}
		for bucket := range int64(c.lost) {
			report.NotCheckedInRedis = append(report.NotCheckedInRedis, reconcile.Scope{ActivityID: "noon", SKUID: fmt.Sprint("sku-", bucket), Version: 1})
		}

		run := pgstore.NewRun{ID: report.RunID, Mode: reconcile.ModeQuick, StartedBy: "test", StartedAt: report.FinishedAt}
		if err := store.Runs.Begin(t.Context(), run); err != nil {
			t.Fatal(err)
		}
		if err := store.Runs.Finish(t.Context(), report); err != nil {
			t.Fatal(err)
		}

		f := healthy()
		f.Postgres = store
		f.compared = pgstore.RunSummary{}
		if err := f.readLastReconciliation(t.Context()); err != nil {
			t.Fatal(err)
		}

		f.compared.FinishedAt = f.now

		if h := f.summary(); h.Money.Level != Good || len(h.Troubles()) > 0 || !strings.HasSuffix(h.Money.Detail.EN, c.ends) {
			t.Errorf("%d lost buckets: %+v; troubles: %+v", c.lost, h.Money, h.Troubles())
		}
	}
}
