package reconcilerun

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/taskkind"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// tasks opens the report's tasks, and resolves those that it disproves. began is PostgreSQL's time before the
// run.
func (r *Runner) tasks(ctx context.Context, q Request, began time.Time, out *Outcome) error {
	reports, err := r.toOpen(ctx, q, began, out.Report)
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
	if err := r.Store.DropAcceptances(ctx, out.Report.Outdated()); err != nil {
		return err
	}
	open, err := r.Store.Tasks.List(ctx, pgstore.TaskFilter{States: []pgstore.TaskState{pgstore.TaskOpen}, Kinds: reconcile.ReportKinds()})
	if err != nil {
		return err
	}
	var over []int64
	for _, t := range open {
		s, err := reservation.ParseTag(t.Scope)
		named := slices.ContainsFunc(reports, func(n reservation.TaskReport) bool {
			return n.Kind == t.Kind && n.Scope == t.Scope && n.Cause == t.Cause
		})
		if err == nil && !named && t.Traits().Closer == taskkind.Reconciliation && out.Report.DisprovesCause(t.Kind, t.Cause, s) {
			over = append(over, t.ID)
		}
	}
	out.Resolved, err = r.Store.Tasks.ResolveOver(ctx, over, began, q.Actor, fmt.Sprintf("reconciliation %s no longer finds it", out.Report.RunID))
	return err
}

// toOpen returns the tasks that the report calls for, with those for drift that has lasted.
func (r *Runner) toOpen(ctx context.Context, q Request, began time.Time, report *reconcile.Report) ([]reservation.TaskReport, error) {
	reports, err := r.escalated(ctx, q, report)
	if err != nil {
		return nil, err
	}
	// The keys of these buckets are back, but only another approval finishes an interrupted rebuild.
	rebuilding, err := r.Store.Registry.Rebuilding(ctx)
	if err != nil {
		return nil, err
	}
	reports = append(reports, pgstore.LostBucketTasks(rebuilding)...)
	var unresolved []pgstore.Task
	if report.Drift() {
		if unresolved, err = r.Store.Tasks.List(ctx, pgstore.TaskFilter{States: pgstore.Unresolved}); err != nil {
			return nil, err
		}
	}
	return r.undecided(ctx, r.drift.lasting(q, report, reports, unresolved), began)
}

// undecided leaves out the tasks that somebody has ended during the run. The run may have read what was there before
// their repair or acceptance. If the difference still stands, the next run opens the task again.
func (r *Runner) undecided(ctx context.Context, reports []reservation.TaskReport, began time.Time) ([]reservation.TaskReport, error) {
	if len(reports) == 0 {
		return nil, nil
	}
	scopes := make([]string, len(reports))
	for i, t := range reports {
		scopes[i] = t.Scope
	}
	ended, err := r.Store.Tasks.DecidedSince(ctx, scopes, began)
	decided := map[[3]string]bool{}
	for _, t := range ended {
		decided[[3]string{t.Kind, t.Scope, t.Cause}] = true
	}
	return slices.DeleteFunc(reports, func(t reservation.TaskReport) bool { return decided[[3]string{t.Kind, t.Scope, t.Cause}] }), err
}

// renumberWithin is how long after an approved resend quick runs look for the new order numbers, which no count shows.
// An order that takes longer reopens its task.
const renumberWithin = time.Hour

// toRecheck lists the scopes whose open tasks the count cannot disprove. Otherwise such a task would stay until the
// next deep run, long after an operator has removed its cause. It adds those with recreated orders.
func (r *Runner) toRecheck(ctx context.Context, q Request) (scopes []reservation.Scope) {
	if !q.Tasks || q.Options.Deep {
		return nil
	}
	// Without them the run is still right, and the next one asks again.
	if q.Options.Repair != nil {
		scopes, _ = r.Store.ScopesWithRecreatedOrders(ctx, renumberWithin)
	}
	open, _ := r.Store.Tasks.List(ctx, pgstore.TaskFilter{States: pgstore.Unresolved, Kinds: reconcile.ReportKinds()})
	for _, t := range open {
		if s, err := reservation.ParseTag(t.Scope); err == nil && t.Traits().Closer == taskkind.Reconciliation && reconcile.NeedsMembers(t.Kind, t.Cause) {
			scopes = append(scopes, s)
		}
	}
	return scopes
}

// escalated returns the report's tasks. A deficit becomes one only after it was retried for EscalateAfter, or at once
// in a closed bucket, to which no stock can be added. A late payment that has just begun to wait is no drift yet.
func (r *Runner) escalated(ctx context.Context, q Request, report *reconcile.Report) ([]reservation.TaskReport, error) {
	deficits := report.Deficits()
	if len(deficits) == 0 {
		return report.Tasks(nil), nil
	}
	// A deficit that healed long ago and came back starts afresh.
	first, err := r.Store.Runs.FirstFound(ctx, reconcile.CheckDeficit, deficits, time.Now().Add(-2*q.EscalateAfter-longestRun))
	if err != nil {
		return nil, err
	}
	overdue := map[string]bool{}
	for _, f := range report.Findings {
		at, known := first[f.Subject]
		if f.Check == reconcile.CheckDeficit && f.Severity.Drift() && (report.Closed(f.Scope) || known && report.FinishedAt.Sub(at) >= q.EscalateAfter) {
			overdue[f.Subject] = true
		}
	}
	return report.Tasks(func(id string) bool { return overdue[id] }), nil
}
