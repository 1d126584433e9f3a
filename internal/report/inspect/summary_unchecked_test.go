package inspect

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/pgauthority"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

func TestASuspendedViewIsOneProblemThatResumingEnds(t *testing.T) {
	t.Parallel()

	for _, tasks := range [][]pgstore.Task{nil, {{ID: 1, Kind: reservation.TaskFenceNotReady}}} {
		f := healthy()
		f.tasks = tasks
		f.fenceErr = &pgauthority.FenceNotReadyError{Problems: []string{"the view seckill.order_evidence was taken off"}}
		f.seen = pgstore.Observations{}
		f.unsearched = true
		f.compared.Verdict = reconcile.VerdictIncomplete

		h := f.summary()
		if len(h.Todo) != 1 || !strings.Contains(h.Money.Detail.EN, "suspended") || !strings.Contains(h.Next.Detail.EN, "migrate evidence --resume") {
			t.Errorf("with %d tasks: %s %s %s", len(tasks), h.Summary().EN, h.Money.Detail.EN, h.Next.Detail.EN)
		}
		if len(h.Troubles()) != 1 {
			t.Errorf("with %d tasks, it notifies of %v", len(tasks), h.Troubles())
		}
	}
}

func TestAnUncheckedRiskNamesItsCauseAndTheNextTask(t *testing.T) {
	t.Parallel()

	f := healthy()
	f.addTask(reconcile.CheckOffersTooMany, reconcile.CauseShopHasFewer, 1)
	f.addTask(reconcile.CheckUnknownOrderStatus, reconcile.CheckUnknownOrderStatus, 10)
	f.compared.Verdict = reconcile.VerdictIncomplete

	want := "The last reconciliation could not read everything. Nothing is released without evidence. Redis offers more units than the shop has"
	if got := f.summary().Money.Detail.EN; !strings.HasPrefix(got, want) {
		t.Error(got)
	}
}
