package reconcile

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/rules/taskkind"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// Tasks returns the tasks for findings that need an operator, one for each kind, scope and cause. Workers use the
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
		t.Count += f.affected()
		if len(t.Sample) < stockcount.TaskSample && f.Subject != at.scope {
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

// AwaitApproval marks the findings that wait for an operator to approve their task: call it
// where [Report.Tasks] are opened.
func (r *Report) AwaitApproval() {
	for i := range r.Findings {
		f := &r.Findings[i]
		_, _, asks := f.task()
		if (asks && taskkind.Of(f.Check).Approvable()) || r.unexplained(*f) != "" {
			f.Repair.State = RepairStatePendingApproval
		}
	}
}

// ReportKinds are the kinds of task that a report may name or disprove.
func ReportKinds() []string {
	kinds := taskkind.Where(func(t taskkind.Traits) bool { return t.FoundBy != "" })
	for _, c := range registry {
		kinds = append(kinds, c.ID)
	}
	return kinds
}

// NeedsMembers reports whether only a reconciliation of single reservations can disprove a task.
func NeedsMembers(kind, cause string) bool {
	check, _ := FindCheck(foundBy(kind))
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

// Closed reports whether the run found the bucket closed.
func (r *Report) Closed(s Scope) bool { return r.closed[s] }

// task is the kind and cause of the task that a finding makes.
func (f *Finding) task() (id, cause string, asks bool) {
	manual := f.Repair.Kind == RepairManual && f.Severity.Drift() && !taskkind.Of(f.Check).OnlyReported
	if f.noTask || f.Repair.State == RepairStateDone || (!manual && f.Check != CheckDeficit) {
		return "", "", false
	}
	switch f.Check {
	case CheckLostReservation:
		return reservation.TaskRestoreImpossible, "order_names_nobody", true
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

// foundBy returns the check that finds a kind of task.
func foundBy(id string) string { return cmp.Or(taskkind.Of(id).FoundBy, id) }

// Disproves reports whether the run checked the whole scope for this kind of task. If so, a task that the run
// does not report again can be resolved. An incomplete run disproves nothing.
func (r *Report) Disproves(kind string, s reservation.Scope) bool {
	at := jsonScope(s)
	check := foundBy(kind)
	if !r.madeOrObsolete(check) || !r.Complete() {
		return false
	}
	switch {
	case kind == CheckDeficit && r.found(CheckLostReservation, at): // nobody tried to restore it
		return false
	case kind == CheckOrderAfterReleasePending && r.found(kind, at): // only a worker reports its task
		return false
	case kind == CheckOrderAfterRelease && r.found(CheckLostReservation, at):
		// The task's reservation may be the lost one.
		// Keep the task open, because it prevents a restore from the request result.
		return false
	case kind == CheckUnregisteredScope: // such a scope has no row in the report
		since, searched := r.unregistered[skuName{s.ActivityID, s.SKUID}]
		return searched && s.Version >= since
	default:
		return r.endsWithoutRedis(kind, at) || r.comparedFor(kind, check, at)
	}
}

// endsWithoutRedis reports whether a task is obsolete although the run has not compared its bucket with Redis.
func (r *Report) endsWithoutRedis(kind string, at Scope) bool {
	switch kind {
	case CheckConfigMissing, CheckCountDrift:
		return r.Accepts(kind, at) || slices.Contains(r.NotCheckedInRedis, at) // abandoned, or drained
	case CheckOversold:
		return slices.Contains(r.NotCheckedInRedis, at)
	default:
		return false
	}
}

// madeOrObsolete reports whether the run made a check, or the shop has ended it by switching to a view of free units.
func (r *Report) madeOrObsolete(check string) bool {
	_, made := r.Summary[check]

	return made || r.NotMade[check] == notMadeFreeOnly
}

// comparedFor reports whether the run has read as much of the scope as the check needs.
func (r *Report) comparedFor(kind, check string, at Scope) bool {
	compared := slices.ContainsFunc(r.Scopes, func(row ScopeReport) bool { return row.Scope == at })
	switch {
	case kind == CheckCountDrift && r.unconfirmed[at]:
		return false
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

// unexplained returns the task's cause for a count drift that no member explains, or "". Only an approved
// recount repairs such a drift.
func (r *Report) unexplained(drift Finding) string {
	if drift.Check != CheckCountDrift || !r.members[drift.Scope] || r.unconfirmed[drift.Scope] {
		return ""
	}
	i := slices.IndexFunc(r.Scopes, func(s ScopeReport) bool { return s.Scope == drift.Scope && s.Deviation != nil && *s.Deviation != 0 })
	if i < 0 {
		return ""
	}
	e := r.explain(drift.Scope)
	switch deviation := *r.Scopes[i].Deviation; {
	case e.other:
		return ""
	case deviation < e.deviation():
		return "held_units_for_sale"
	case deviation > e.deviation() && e.lacking == 0: // otherwise the task is one of driftsBesideDeficits
		return "units_held_by_nobody"
	default:
		return ""
	}
}

// driftsBesideDeficits returns tasks for scopes in which orders wait for a unit while other units are reserved for
// nobody. The two cancel out in the deviation, so there may be no finding count_drift.
func (r *Report) driftsBesideDeficits() (tasks []reservation.TaskReport) {
	for _, s := range r.Scopes {
		if found, _ := r.driftBesideDeficit(s); found {
			tasks = append(tasks, reservation.TaskReport{
				Kind: CheckCountDrift, Scope: s.Scope.Reservation().Tag(), Cause: CauseBesideDeficit, Count: 1,
			})
		}
	}
	return tasks
}

// driftBesideDeficit judges one scope. That needs its exact deviation, and all its members.
func (r *Report) driftBesideDeficit(s ScopeReport) (found, judged bool) {
	if !r.members[s.Scope] || s.Deviation == nil || r.unconfirmed[s.Scope] {
		return false, false
	}
	e := r.explain(s.Scope)
	switch {
	case e.other:
		return false, false
	case e.lacking == 0:
		return false, true
	case s.InMotion:
		return false, false
	default:
		return *s.Deviation > e.deviation(), true
	}
}

// DisprovesCause is [Report.Disproves] for a task of which the cause is known too.
func (r *Report) DisprovesCause(kind, cause string, scope reservation.Scope) bool {
	if !r.Disproves(kind, scope) {
		return false
	}
	if cause != CauseBesideDeficit {
		return true
	}
	return r.Disproves(CheckDeficit, scope) && slices.ContainsFunc(r.Scopes, func(s ScopeReport) bool {
		if s.Scope != jsonScope(scope) {
			return false
		}
		_, judged := r.driftBesideDeficit(s)
		return judged
	})
}

// CauseBesideDeficit is the cause of a task count_drift that only a reconciliation of single reservations can see.
const CauseBesideDeficit = "beside_deficit"

// explanation is what a scope's findings say about its deviation.
// Findings that may never go down are counted, so that they hide no more than their own units.
type explanation struct {
	surplus int64 // reserved units of lost orders and orphans
	lacking int64 // orders that wait for a unit
	other   bool  // another finding may explain any number
}

// deviation is the deviation that the counted findings account for.
func (e explanation) deviation() int64 { return e.surplus - e.lacking }

func (r *Report) explain(scope Scope) (e explanation) {
	for _, f := range r.Findings {
		switch {
		case f.Scope != scope || !f.Stands() || taskkind.Of(f.Check).ExplainsNoDrift:
		case f.inProgress:
			e.lacking++
		case !f.Severity.Drift():
		case f.Check == CheckDeficit, f.Check == CheckOrderAfterRelease:
			e.lacking++
		case f.Check != CheckOrderCreatedWithoutOrder && f.Check != CheckOrphanMember:
			e.other = true
		case f.Evidence.Redis[string(reservation.ReservationExpiry)] != true: // a member is counted as held
			e.surplus++
		}
	}
	e.other = e.other || e.lacking > 0 && len(r.Omitted) > 0 // more orders may wait than the report lists
	return e
}

// addUnplaced reports the orders of an unknown version that the count or the walk has found.
func (r *run) addUnplaced(s *scopeReading) {
	u := s.Unplaced
	if s.UnplacedInWalk.Orders > u.Orders {
		u = s.UnplacedInWalk
	}
	if u.Orders == 0 {
		return
	}
	name := jsonScope(s.Scope)
	r.report.Incomplete = append(r.report.Incomplete, Incomplete{
		Source: SourcePostgres, Scope: &name, ofUnplaced: true,
		Reason: fmt.Sprintf("%d orders name no activity_version, such as that of reservation %s, and Redis does not show of which version they are. "+
			"If they are of this one, their units may be sold twice: name their version with `reconciler sale place-orders` (task %s)", u.Orders, u.Example, reservation.TaskOrderWithoutVersion),
	})
	if u.InTask > 0 {
		r.report.unplaced = append(r.report.unplaced, reservation.TaskReport{
			Kind: reservation.TaskOrderWithoutVersion, Scope: s.Scope.Tag(), Cause: "reservation_lost", Count: u.InTask, Sample: slices.Clone(u.Sample),
		})
	}
}
