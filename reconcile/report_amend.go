package reconcile

import (
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// NoteLeftOut makes the report incomplete for sales that the caller has kept out of the reconciliation. The scopes that
// were compared keep their verdicts.
func (r *Report) NoteLeftOut(sales []reservation.VersionID, source, reason string) {
	for _, v := range sales {
		r.Incomplete = append(r.Incomplete, Incomplete{Source: source, Scope: new(jsonScope(v.Scope(0))), Reason: reason, ofSKU: true})
	}
	r.finish(time.Now())
}

// NoteNotMade lists a check that the caller has left out, with the reason.
func (r *Report) NoteNotMade(check, why string) { r.notMade(check, why) }

// Withdraw takes back the findings that the caller knows a harmless explanation for, such as a standby's lag. Their
// scopes become incomplete, since nothing has proved them right either.
func (r *Report) Withdraw(doubtful func(Finding) bool, source, reason string) {
	var scopes []Scope
	r.Findings = slices.DeleteFunc(r.Findings, func(f Finding) bool {
		if !doubtful(f) {
			return false
		}
		if !slices.Contains(scopes, f.Scope) {
			scopes = append(scopes, f.Scope)
		}
		return true
	})
	for _, s := range scopes {
		r.Incomplete = append(r.Incomplete, Incomplete{Source: source, Scope: &s, Reason: reason})
	}
	r.finish(time.Now())
}

// Bounded returns the report with at most limit findings, shared fairly among the checks. The rest is counted
// in Omitted and OmittedRepaired. Summary and verdict do not change.
func (r *Report) Bounded(limit int) *Report {
	r = r.withFewAccepted().withFewNotChecked()
	if len(r.Findings) <= limit {
		return r
	}
	groups := map[findingGroup]int{}
	for _, f := range r.Findings {
		groups[groupOf(f)]++
	}
	each := fairShare(slices.Collect(maps.Values(groups)), limit)
	bounded := *r
	bounded.Findings = make([]Finding, 0, limit)
	bounded.Omitted, bounded.OmittedRepaired = maps.Clone(r.Omitted), maps.Clone(r.OmittedRepaired)
	kept := map[findingGroup]int{}
	for _, f := range r.Findings {
		group := groupOf(f)
		if kept[group] < each {
			kept[group]++
			bounded.Findings = append(bounded.Findings, f)
			continue
		}
		omitted := &bounded.Omitted
		if group.repaired {
			omitted = &bounded.OmittedRepaired
		}
		if *omitted == nil {
			*omitted = map[string]int{}
		}
		(*omitted)[f.Check]++
	}
	return &bounded
}

// mostAccepted bounds what every stored report repeats until the sale is past.
const mostAccepted = 200

func (r *Report) withFewAccepted() *Report {
	if len(r.Accepted) <= mostAccepted {
		return r
	}
	bounded := *r
	bounded.Accepted, bounded.AcceptedOmitted = r.Accepted[:mostAccepted], r.AcceptedOmitted+len(r.Accepted)-mostAccepted
	return &bounded
}

// findingGroup is a group that gets one share of a bounded report.
type findingGroup struct {
	check    string
	repaired bool
}

func groupOf(f Finding) findingGroup {
	return findingGroup{f.Check, !f.Stands()}
}

// fairShare returns the largest cap on the sizes that keeps their sum within limit.
func fairShare(sizes []int, limit int) int {
	slices.Sort(sizes)
	for i, size := range sizes {
		if size*(len(sizes)-i) > limit {
			return limit / (len(sizes) - i)
		}
		limit -= size
	}
	return limit
}
