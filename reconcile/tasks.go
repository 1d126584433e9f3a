package reconcile

import (
	"cmp"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/counting"
	"github.com/seckill/reconciler/reservation"
)

// taskRestoreImpossible is the task for a lost reservation whose order names no user or request.
const taskRestoreImpossible = reservation.TaskRestoreImpossible

// onlyReported are checks that open no task.
var onlyReported = []string{CheckMissingTTL, CheckRetentionRisk, CheckCancelledHoldsStock}

// Tasks returns the tasks for findings that need a person, one for each kind, scope and cause. Workers use the
// same kinds and causes, so both report one task. A deficit is included only if overdue says so; overdue may
// be nil.
func (r *Report) Tasks(overdue func(id string) bool) []reservation.TaskReport {
	type key struct{ kind, scope, cause string }
	tasks := map[key]*reservation.TaskReport{}
	for _, f := range r.Findings {
		kind, cause, asks := f.task()
		if drift := r.unexplained(f); drift != "" {
			kind, cause, asks = f.Check, drift, true
		}
		if !asks || (kind == CheckDeficit && (overdue == nil || !overdue(f.Subject))) {
			continue
		}
		at := key{kind, f.Scope.Reservation().Tag(), cause}
		if tasks[at] == nil {
			tasks[at] = &reservation.TaskReport{Kind: at.kind, Scope: at.scope, Cause: at.cause}
		}
		t := tasks[at]
		if t.Count++; len(t.Sample) < counting.TaskSample && f.Subject != at.scope {
			t.Sample = append(t.Sample, f.Subject)
		}
	}
	out := make([]reservation.TaskReport, 0, len(tasks))
	for _, t := range tasks {
		out = append(out, *t)
	}
	out = append(out, r.unplaced...)
	out = append(out, r.driftsBesideDeficits()...)
	slices.SortFunc(out, func(a, b reservation.TaskReport) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Scope, b.Scope), cmp.Compare(a.Cause, b.Cause))
	})
	return out
}

// approvable are the checks whose tasks can be approved. An unexplained count drift can be too.
var approvable = []string{CheckOrphanMember, CheckOrderAfterRelease, CheckInvariantBroken, CheckLeakedReservation, CheckOffersTooMany}

// AwaitApproval marks the findings that wait for a person to approve their task: call it
// where [Report.Tasks] are opened.
func (r *Report) AwaitApproval() {
	for i := range r.Findings {
		f := &r.Findings[i]
		_, _, asks := f.task()
		if (asks && slices.Contains(approvable, f.Check)) || r.unexplained(*f) != "" {
			f.Repair.State = RepairStatePendingApproval
		}
	}
}

// ReportKinds are the kinds of task that a report may name or disprove.
func ReportKinds() []string {
	kinds := []string{taskRestoreImpossible, TaskOrderWithoutVersion}
	for _, c := range registry {
		kinds = append(kinds, c.ID)
	}
	return kinds
}

// NeedsMembers reports whether only a comparison of single reservations can disprove a task.
func NeedsMembers(kind, cause string) bool {
	check, _ := Kind(cmp.Or(foundBy[kind], kind))
	return check.Level == LevelSet || cause == CauseBesideDeficit
}

// Deficits are the reservations for which no unit is left.
func (r *Report) Deficits() []string {
	var ids []string
	for _, f := range r.Findings {
		if f.Check == CheckDeficit {
			ids = append(ids, f.Subject)
		}
	}
	return ids
}

// task is the kind and cause of the task that a finding makes.
func (f *Finding) task() (kind, cause string, asks bool) {
	manual := f.Repair.Kind == RepairManual && f.Severity.Drift() && !f.ofReturns && !slices.Contains(onlyReported, f.Check)
	if f.Repair.State == RepairStateDone || (!manual && f.Check != CheckDeficit) {
		return "", "", false
	}
	switch f.Check {
	case CheckLostReservation:
		return taskRestoreImpossible, "order_names_nobody", true
	case CheckConfigMissing: // as the workers call it
		return f.Check, reservation.CauseRedisLostIt, true
	case CheckOrderWithoutClaim:
		return f.Check, f.Check, true
	case CheckMalformedReservation:
		return f.Check, f.cause, true
	default: // what follows a colon names a single member
		cause, _, _ := strings.Cut(f.cause, ":")
		return f.Check, cause, true
	}
}

// foundBy maps kinds of tasks that are not checks to the check that finds them.
var foundBy = map[string]string{taskRestoreImpossible: CheckLostReservation, TaskOrderWithoutVersion: CheckCountDrift}

// Disproves reports whether the run checked the whole scope for this kind of task. If so, a task that the run
// does not report again can be resolved. An incomplete run disproves nothing.
func (r *Report) Disproves(kind string, s reservation.Scope) bool {
	at := jsonScope(s)
	check := cmp.Or(foundBy[kind], kind)
	_, made := r.Summary[check]
	if !made || !r.Complete() {
		return false
	}
	switch {
	case kind == CheckDeficit && r.found(CheckLostReservation, at): // nobody tried to restore it
		return false
	case kind == CheckOrderAfterRelease && r.found(CheckLostReservation, at):
		// The task's reservation may be the lost one.
		// Keep the task open, because it prevents a restore from the request result.
		return false
	case kind == CheckUnregisteredScope: // such a scope has no row in the report
		since, searched := r.strays[skuName{s.ActivityID, s.SKUID}]
		return searched && s.Version >= since
	case kind == CheckConfigMissing && r.Accepts(kind, at): // given up
		return true
	default:
		return r.comparedFor(kind, check, at)
	}
}

// comparedFor reports whether the run has read as much of the scope as the check needs.
func (r *Report) comparedFor(kind, check string, at Scope) bool {
	compared := slices.ContainsFunc(r.Scopes, func(row ScopeReport) bool { return row.Scope == at })
	switch {
	case kind == CheckCountDrift && r.closed[at]: // only its members tell a surplus from archived orders
		return compared && r.members[at] && r.Mode == ModeDeep
	case check == CheckOrderMissing && r.closed[at]: // not looked for: old orders may be archived
		return false
	case checkOf(check).Level == LevelSet:
		return compared && r.members[at]
	default:
		return compared
	}
}

func (r *Report) found(check string, at Scope) bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Check == check && f.Scope == at && f.Stands() })
}
