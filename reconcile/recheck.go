package reconcile

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// paidLate reports whether the reservation's unit was returned, and its order is active again.
func (v view) paidLate() bool {
	return v.evidence.State == reservation.OrderExists && v.evidence.Active && stockcount.UnitWasReturned(v.state)
}

// mayWait reports whether an order gets some time to receive a unit, before anybody is told that it lacks one. An order that
// the quota has admitted in a cancelled one's place is no double sale, and will get that one's unit.
func (c reconciliation) mayWait(ref reservation.Ref) bool {
	version := ref.Scope.VersionID()
	hasCancelled := func(row ScopeReport) bool {
		return row.Reservation().VersionID() == version && row.Postgres != nil && row.Postgres.Cancelled > 0
	}

	return c.paidLate[ref] || (c.onlyLatePaymentsExceed(version) && slices.ContainsFunc(c.report.Scopes, hasCancelled))
}

// onlyLatePaymentsExceed reports whether the version's other orders are within its quota.
func (c reconciliation) onlyLatePaymentsExceed(version reservation.VersionID) bool {
	oversale := c.oversaleOf(version)
	if oversale == nil {
		return true
	}

	excess := oversale.affected()
	for ref := range c.paidLate {
		if ref.Scope.VersionID() == version {
			excess--
		}
	}

	return excess <= 0
}

// recheck is the last step of a run. Counts and members are read seconds apart, and an order that gets its unit in
// between leaves a difference that no member explains. noted holds the findings from before the repairs.
func (r *Reconciler) recheck(ctx context.Context, o Options, last reconciliation, noted map[findingKey]stockcount.MemberQuery) *Report {
	report := last.report
	r.excuseCovered(ctx, last)
	if cancelled(ctx) || !report.Drift() {
		return report
	}

	late := map[Scope]lateOrders{}
	if r.Guard != nil && o.AwaitLatePayments {
		late = last.recheckLatePayments(ctx, r.Guard, noted)
	}
	drifting := map[Scope]*Finding{}
	for i, f := range report.Findings {
		if f.Check == CheckCountDrift {
			drifting[f.Scope] = &report.Findings[i]
		}
	}
	report.unconfirmed = map[Scope]bool{}
	gone := map[Scope]bool{}
	for i, row := range report.Scopes {
		if report.members[row.Scope] && row.Verdict == VerdictDrift && row.Deviation != nil && (!report.closed[row.Scope] || mayBeShort(row, late[row.Scope])) {
			gone[row.Scope] = r.recount(ctx, report, &report.Scopes[i], drifting[row.Scope], late[row.Scope])
		}
	}
	report.Findings = slices.DeleteFunc(report.Findings, func(f Finding) bool { return f.Check == CheckCountDrift && gone[f.Scope] })
	last.explainLatePayments()
	report.finish(time.Now())
	return report
}

// mayBeShort reports whether a closed bucket lacked units when it was counted, which archived orders can hide. A surplus
// is not counted again, because only the members tell it from archived orders.
func mayBeShort(row ScopeReport, late lateOrders) bool {
	return *row.Deviation < 0 || (*row.Deviation == 0 && late.seen > 0)
}

// lateOrders counts the late payments of one bucket that are not overdue.
type lateOrders struct {
	seen    int64 // without a unit when the members were compared
	waiting int64 // recorded as waiting at the end of the run
}

// recheckLatePayments drops the findings of orders that have got their unit since, and marks those that have just
// begun to wait as work in progress.
func (c reconciliation) recheckLatePayments(ctx context.Context, guard Guard, noted map[findingKey]stockcount.MemberQuery) map[Scope]lateOrders {
	refs, err := guard.RecentLatePayments(ctx)
	if err != nil {
		return nil // the findings stand
	}
	late := map[Scope]lateOrders{}
	recent := map[reservation.Ref]bool{}
	for _, ref := range refs {
		recent[ref] = true
		late[jsonScope(ref.Scope)] = lateOrders{waiting: late[jsonScope(ref.Scope)].waiting + 1}
	}
	onTime := maps.Clone(c.paidLate)
	served := map[findingKey]bool{}
	findings, queries := c.waitingFindings(func(ref reservation.Ref) bool { return c.paidLate[ref] || (recent[ref] && c.mayWait(ref)) })
	for i, v := range c.members.read(ctx, queries) {
		f, ref := findings[i], queries[i].Ref
		_, beforeRepairs := noted[findingKey{CheckLostReservation, ref.Scope, ref.ID}]
		switch {
		case v.err == nil && len(judge(v)) == 0:
			served[keyOf(*f)] = true
		case (v.err == nil && recent[ref]) || (v.paidLate() && !beforeRepairs):
			f.markInProgress()
			onTime[ref] = true
		default:
			delete(onTime, ref)
		}
	}
	c.report.Findings = slices.DeleteFunc(c.report.Findings, func(f Finding) bool { return served[keyOf(f)] })
	for ref := range onTime {
		n := late[jsonScope(ref.Scope)]
		n.seen++
		late[jsonScope(ref.Scope)] = n
	}
	return late
}

// lateFindings returns the standing findings about late payments, and how to read each again.
func (c reconciliation) lateFindings() ([]*Finding, []stockcount.MemberQuery) {
	return c.waitingFindings(func(ref reservation.Ref) bool { return c.paidLate[ref] })
}

// waitingFindings is [reconciliation.lateFindings] for any orders without a unit.
func (c reconciliation) waitingFindings(selects func(reservation.Ref) bool) (findings []*Finding, queries []stockcount.MemberQuery) {
	for i, f := range c.report.Findings {
		query := c.queries[findingKey{CheckLostReservation, f.Scope.Reservation(), f.Subject}]
		if f.Stands() && !f.inProgress && (f.Check == CheckLostReservation || f.Check == CheckDeficit) && selects(query.Ref) {
			findings = append(findings, &c.report.Findings[i])
			queries = append(queries, query)
		}
	}
	return findings, queries
}

func (f *Finding) markInProgress() {
	f.inProgress = true
	f.Severity = SeverityInfo
	f.Message += "; the order has just begun to wait for the next free unit"
}

// recount counts a bucket again if its members leave a difference unexplained, and reports whether that difference is
// gone. drift is nil if waiting orders and surplus units cancel out.
func (r *Reconciler) recount(ctx context.Context, report *Report, row *ScopeReport, drift *Finding, late lateOrders) (gone bool) {
	e, before := report.explain(row.Scope), *row.Deviation
	if e.other {
		return false
	}
	excused := before+late.seen >= 0
	if before != e.deviation() {
		again, err := r.counter().CountScope(ctx, row.Reservation())
		if err != nil {
			report.unconfirmed[row.Scope] = true
			return false
		}
		presumeArchivedIn(again)
		report.unconfirmed[row.Scope] = !confirms(again, *row, e)
		if _, drifts := deviation(again); !drifts && (before < again.Lo || before > again.Hi) {
			*row = rowOf(again, true)
			return true
		}
		excused = excused || late.waiting > 0 && again.Hi+late.waiting >= 0
	}
	if drift != nil && before < 0 && excused {
		drift.markInProgress()
		report.unconfirmed[row.Scope] = true
	}
	return false
}

// confirms reports whether a second count differs from the members in the same direction as the first.
func confirms(again *scopeReading, first ScopeReport, e explanation) bool {
	if *first.Deviation > e.deviation() {
		return again.Lo > e.deviation() && !again.Closed() // there the surplus may be archived orders
	}
	// With each return, one late payment may have been served and another may have taken its place.
	return again.Hi+max(again.Stock.ReturnedTotal-first.Redis.ReturnedTotal, 0) < e.deviation()
}
