package reconcile

import (
	"github.com/seckill/reconciler/reservation"
)

// OfVersion returns the part of a fresh report that concerns one version, with a verdict of its own. The result has
// no summary, and is nil if the run did not cover the version. See [Options].Only.
func (r *Report) OfVersion(v reservation.VersionID) *Report {
	of := func(s Scope) bool { return s.Reservation().VersionID() == v }
	part := &Report{
		Schema: r.Schema, RunID: r.RunID, Mode: r.Mode, StartedAt: r.StartedAt, FinishedAt: r.FinishedAt,
		Scopes:            selected(r.Scopes, func(s ScopeReport) bool { return of(s.Scope) }),
		Findings:          selected(r.Findings, func(f Finding) bool { return of(f.Scope) }),
		Accepted:          selected(r.Accepted, func(a Accepted) bool { return of(a.Scope) }),
		NotCheckedInRedis: selected(r.NotCheckedInRedis, of),
		Incomplete: selected(r.Incomplete, func(i Incomplete) bool {
			return i.Scope == nil || of(*i.Scope) || i.ofSKU && i.Scope.ActivityID == v.ActivityID && i.Scope.SKUID == v.SKUID
		}),
	}
	if len(part.Scopes)+len(part.Accepted)+len(part.NotCheckedInRedis)+len(part.Incomplete) == 0 {
		return nil
	}
	part.Verdict = verdict(len(part.Incomplete) > 0, part.Drift())
	return part
}

func selected[T any](all []T, keep func(T) bool) (kept []T) {
	for _, item := range all {
		if keep(item) {
			kept = append(kept, item)
		}
	}
	return kept
}
