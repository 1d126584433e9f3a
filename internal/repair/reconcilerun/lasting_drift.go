package reconcilerun

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/rules/condition"
	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// InProgress is [reconcile.Options.InProgress] for a daemon with that policy. It settles a reservation by early recovery
// or at the expiry, and is overdue a minute later.
func InProgress(p reservation.Policy) func(reservation.Reservation) bool {
	return func(r reservation.Reservation) bool {
		dueMS := r.ExpiresAtMS
		if p.RecoversEarly() || r.Status != reservation.StatusEnqueued {
			dueMS = min(dueMS, r.UpdatedAtMS+p.WalkAge().Milliseconds())
		}
		return time.Since(time.UnixMilli(dueMS)) < worker.LongWait
	}
}

// CauseLasting is the cause of a task for drift that the daemon should have repaired, or that has no task of its own.
const CauseLasting = "lasting"

// causeLastingSurplus replaces it for a bucket that has too many reserved units, which cannot oversell.
const causeLastingSurplus = "lasting_surplus"

const (
	// lastingAfter is how many routine reconciliations in a row must find a drift before it opens a task.
	lastingAfter = 3
	// recheckedAtOnce bounds the scopes of a deep reconciliation's drift that one routine reconciliation reads again.
	recheckedAtOnce = 20
)

// driftMemory follows drift from one routine reconciliation to the next. After a restart it merely begins again.
type driftMemory struct {
	mu       sync.Mutex
	findings condition.Tracker[findingName] // drift in sales that have no task

	deep string          // the last deep reconciliation, if it found drift
	left []pgstore.Drift // what no routine one has disproved of that
}

type findingName struct {
	scope          reconcile.Scope
	check, subject string
}

// lasting adds a task for each sale in which drift lasts and that has none, so that no drift stays without a next step.
// It reports such a task again for as long as its drift stands, whoever compares.
func (m *driftMemory) lasting(q Request, report *reconcile.Report, tasks []reservation.TaskReport, open []pgstore.Task) []reservation.TaskReport {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, t := range tasks {
		open = append(open, pgstore.Task{Kind: t.Kind, Scope: t.Scope, Cause: t.Cause})
	}
	hasTask, drift := salesWithTasks(open), harmfulDrift(report)
	if q.Routine {
		m.track(drift, hasTask)
	}
	for _, f := range drift {
		scope, name := f.Scope.Reservation(), findingName{f.Scope, f.Check, f.Subject}
		own := reservation.TaskReport{Kind: f.Check, Scope: scope.Tag(), Cause: lastingCause(report, f), Count: 1}
		if f.Subject != own.Scope {
			own.Sample = []string{f.Subject}
		}
		switch {
		case slices.ContainsFunc(open, func(t pgstore.Task) bool {
			return t.Kind == own.Kind && t.Scope == own.Scope && (t.Cause == CauseLasting || t.Cause == causeLastingSurplus)
		}):
		case q.Routine && m.findings[name].State == condition.Firing && !hasTask[scope.VersionID()]:
			hasTask[scope.VersionID()], open = true, append(open, pgstore.Task{Kind: own.Kind, Scope: own.Scope, Cause: own.Cause})
		default:
			continue
		}
		tasks = append(tasks, own)
	}
	return tasks
}

// track records a routine reconciliation. Drift counts only while its sale has no task, so that after a decision the
// job that opened the task has time to open it again.
func (m *driftMemory) track(drift []reconcile.Finding, hasTask map[reservation.VersionID]bool) {
	values := map[findingName]condition.Value{}
	for _, f := range drift {
		if !hasTask[f.Scope.Reservation().VersionID()] {
			values[findingName{f.Scope, f.Check, f.Subject}] = condition.True
		}
	}
	m.findings = m.findings.Next(condition.Rule{Evaluations: lastingAfter}, time.Now(), values, condition.False)
}

func lastingCause(report *reconcile.Report, f reconcile.Finding) string {
	surplus := func(s reconcile.ScopeReport) bool {
		return s.Scope == f.Scope && s.Deviation != nil && *s.Deviation > 0
	}
	if f.Check == reconcile.CheckCountDrift && slices.ContainsFunc(report.Scopes, surplus) {
		return causeLastingSurplus
	}
	return CauseLasting
}

// salesWithTasks returns the sales that have a task about a fault.
func salesWithTasks(open []pgstore.Task) map[reservation.VersionID]bool {
	hasTask := map[reservation.VersionID]bool{}
	for _, t := range open {
		if scope, err := reservation.ParseTag(t.Scope); err == nil && t.ReportsFault() {
			hasTask[scope.VersionID()] = true
		}
	}
	return hasTask
}

// harmfulDrift lists the findings that may become such a task. A count that differs comes last, since another finding
// mostly explains it. An order that waits for a unit is left out with its count: it has a task and a patience of its own.
func harmfulDrift(report *reconcile.Report) []reconcile.Finding {
	var first, last []reconcile.Finding
	waiting := map[reconcile.Scope]bool{}
	for _, f := range report.Findings {
		switch {
		case !f.Stands() || !f.Severity.Drift() || taskkind.Of(f.Check).OnlyReported || taskkind.Of(f.Check).Risk == taskkind.NoRisk:
		case f.Check == reconcile.CheckDeficit:
			waiting[f.Scope] = true
		case f.Check == reconcile.CheckCountDrift:
			last = append(last, f)
		default:
			first = append(first, f)
		}
	}
	return append(first, slices.DeleteFunc(last, func(f reconcile.Finding) bool { return waiting[f.Scope] })...)
}

// deepScopes returns scopes in which the last deep reconciliation found drift that is not known to be over. Drift that
// needs no attention is read again only where the run may repair it: it gets no task, so every run would find it.
func (m *driftMemory) deepScopes(ctx context.Context, store *pgstore.Store, q Request) (scopes []reservation.Scope) {
	if !q.Routine {
		return nil
	}
	runs, err := store.Runs.Last(ctx)
	i := slices.IndexFunc(runs, func(r pgstore.RunSummary) bool {
		return r.Mode == reconcile.ModeDeep && r.Verdict == reconcile.VerdictDrift
	})
	if err != nil || i < 0 { // without them the run is still right, and the next one asks again
		return nil
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.deep != runs[i].ID {
		left, err := store.Runs.Drifts(ctx, runs[i].ID)
		if err != nil {
			return nil
		}
		m.deep, m.left = runs[i].ID, left
	}
	if len(m.left) == 0 {
		return nil
	}
	held, _ := store.Registry.HeldScopes(ctx) // without them, held scopes are merely read too
	for _, d := range m.left {
		repairable := q.Options.Repair != nil && !slices.Contains(held, d.Scope)
		worthIt := repairable || d.NeedsAttention()
		if worthIt && reconcile.NeedsMembers(d.Check, "") && len(scopes) < recheckedAtOnce {
			scopes = append(scopes, d.Scope)
		}
	}
	return scopes
}

// disprove forgets the deep reconciliation's drift that the report has looked for and not found.
func (m *driftMemory) disprove(report *reconcile.Report) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.left = slices.DeleteFunc(m.left, func(d pgstore.Drift) bool {
		return report.Disproves(d.Check, d.Scope) && !slices.ContainsFunc(report.Findings, func(f reconcile.Finding) bool {
			return f.Check == d.Check && f.Scope.Reservation() == d.Scope && f.Stands()
		})
	})
}

// DriftIsOver reports whether routine reconciliations have since disproved all drift of that deep reconciliation.
func (r *Runner) DriftIsOver(deepRunID string) bool {
	r.drift.mu.Lock()
	defer r.drift.mu.Unlock()
	return r.drift.deep == deepRunID && len(r.drift.left) == 0
}
