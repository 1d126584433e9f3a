package reconcile

import (
	"slices"

	"github.com/seckill/reconciler/reservation"
)

// explainNoDrift are the checks whose findings do not say where a unit went.
var explainNoDrift = []string{CheckCountDrift, CheckMissingTTL, CheckRequestResultMismatch, CheckUserMarkerMismatch, CheckOffersTooMany}

// unexplained returns the task's cause for a count drift that no member explains, or "". Only an approved
// recount repairs such a drift.
func (r *Report) unexplained(drift Finding) string {
	if drift.Check != CheckCountDrift || !r.members[drift.Scope] {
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
	if !r.members[s.Scope] || s.Deviation == nil {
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

// CauseBesideDeficit is the cause of a task count_drift that only a comparison of single reservations can see.
const CauseBesideDeficit = "beside_deficit"

// explanation is what a scope's findings say about its deviation.
// Findings that may never go away are counted, so that they hide no more than their own units.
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
		case f.Scope != scope || !f.Severity.Drift() || !f.Stands() || slices.Contains(explainNoDrift, f.Check):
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
