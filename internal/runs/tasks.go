package runs

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// tasks opens what the report asks a person about, and resolves what it shows
// to be over. began is the server's time before the run.
func (r *Runner) tasks(ctx context.Context, q Request, began time.Time, out *Outcome) error {
	reports, err := r.escalated(ctx, q, out.Report)
	if err != nil {
		return err
	}
	if err := r.Store.ReportTasks(ctx, reports); err != nil {
		return err
	}
	out.Opened = len(reports)
	if !out.Report.Complete() {
		return nil
	}
	open, err := r.Store.Tasks(ctx, pgstore.TaskFilter{States: []pgstore.TaskState{pgstore.TaskOpen}, Kinds: reconcile.ReportKinds()})
	if err != nil {
		return err
	}
	var over []int64
	for _, t := range open {
		s, err := reservation.ParseTag(t.Scope)
		named := slices.ContainsFunc(reports, func(n reservation.TaskReport) bool {
			return n.Kind == t.Kind && n.Scope == t.Scope && n.Cause == t.Cause
		})
		if err == nil && !named && out.Report.Disproves(t.Kind, s) && !workersOnly(t) {
			over = append(over, t.ID)
		}
	}
	out.Resolved, err = r.Store.ResolveOver(ctx, over, began, q.Actor, fmt.Sprintf("reconciliation %s looked for it and found it no more", out.Report.RunID))
	return err
}

// workersOnly says whether a task rests on what only a worker meets: a script
// that refused a reservation whose hash looks as it should.
func workersOnly(t pgstore.Task) bool {
	return t.Kind == reservation.TaskMalformed && (t.Cause == "wrong_data" || t.Cause == "id_conflict")
}

// escalated are the tasks of the report, of deficits only those that were tried
// for long.
func (r *Runner) escalated(ctx context.Context, q Request, report *reconcile.Report) ([]reservation.TaskReport, error) {
	deficits := report.Deficits()
	if len(deficits) == 0 {
		return report.Tasks(nil), nil
	}
	// Of what healed and came again long afterwards the earlier time does not count.
	first, err := r.Store.FirstFound(ctx, reconcile.CheckDeficit, deficits, time.Now().Add(-2*q.EscalateAfter-longestRun))
	if err != nil {
		return nil, err
	}
	return report.Tasks(func(id string) bool {
		at, known := first[id]
		return known && report.FinishedAt.Sub(at) >= q.EscalateAfter
	}), nil
}
