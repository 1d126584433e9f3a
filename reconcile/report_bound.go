package reconcile

import (
	"maps"
	"slices"
)

// Bounded returns the report with at most limit findings, shared fairly among the checks. The rest is counted
// in Omitted and OmittedRepaired. Summary and verdict do not change.
func (r *Report) Bounded(limit int) *Report {
	r = r.withFewAccepted()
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
