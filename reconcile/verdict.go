package reconcile

import "slices"

// Verdict is the outcome of a run or of one scope.
type Verdict string

// The verdicts. Incomplete outranks drift: what was not read may hide more.
const (
	VerdictConsistent Verdict = "consistent"
	VerdictDrift      Verdict = "drift"
	VerdictIncomplete Verdict = "incomplete"
)

func verdict(incomplete, drift bool) Verdict {
	switch {
	case incomplete:
		return VerdictIncomplete
	case drift:
		return VerdictDrift
	default:
		return VerdictConsistent
	}
}

// Drift reports whether there is unrepaired drift, even if the verdict is incomplete.
func (r *Report) Drift() bool {
	return slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Severity.Drift() && f.Stands() })
}

// Complete reports whether the run compared all scopes, in one go, and could read
// everything.
func (r *Report) Complete() bool {
	return r.Verdict != VerdictIncomplete && r.unfiltered && !r.resumed
}
