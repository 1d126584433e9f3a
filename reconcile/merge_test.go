package reconcile

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/seckill/reconciler/reservation"
)

// The merged report shows the state after the repairs. A finding is dropped only if it was checked again and is gone.
// Each finding says what became of its repair.
func TestMergeAfterRepairs(t *testing.T) {
	t.Parallel()
	report := func(findings ...Finding) *Report {
		r := newReport(Checks(), time.Now())
		r.Findings = append(r.Findings, findings...)
		return r
	}
	finding := func(bucket int64, check string, kind RepairKind, state RepairState) Finding {
		return Finding{
			Check: check, Severity: SeverityError, Scope: Scope{Bucket: bucket}, Subject: fmt.Sprint(check, " ", bucket, " ", state),
			Repair: Repair{Kind: kind, State: state, Detail: "why"},
		}
	}
	var before []Finding
	for bucket := range int64(2) {
		before = append(before,
			finding(bucket, CheckStatusBehind, RepairAutomatic, RepairStateDone),
			finding(bucket, CheckStatusBehind, RepairAutomatic, RepairStateFailed),
			finding(bucket, CheckOrphanMember, RepairManual, RepairStateNone))
	}
	before = append(before, finding(2, CheckCountDrift, RepairManual, RepairStateNone), finding(2, CheckOrphanMember, RepairManual, RepairStateNone))
	last := finding(0, CheckUserMarkerMismatch, RepairAutomatic, RepairStateFailed)
	before = append(before, last)
	last.Repair = Repair{Kind: RepairAutomatic, State: RepairStateNone, Detail: "the check's advice"}
	after := report(last)
	unread := Scope{Bucket: 1}
	partly := Scope{Bucket: 2}
	after.Incomplete = append(after.Incomplete,
		Incomplete{Source: SourceRedis, Scope: &unread, Reason: "away"},
		Incomplete{Source: SourceTime, Scope: &partly, Reason: "a part of its members", ofMembers: true})

	merged := (&repairer{report: report(before...)}).merge(after)
	got := map[string]string{}
	for _, f := range merged.Findings {
		got[f.Subject] = string(f.Repair.State) + ": " + f.Repair.Detail
	}
	want := map[string]string{
		"status_behind 0 done": "done: why", // the others of bucket 0 were looked for, and are gone
		"status_behind 1 done": "done: why", "status_behind 1 failed": "failed: why", "orphan_member 1 none": "none: why",
		"orphan_member 2 none":          "none: why", // the numbers were compared again
		"user_marker_mismatch 0 failed": "failed: why",
	}
	if diff := cmp.Diff(want, got); diff != "" || merged.Verdict != VerdictIncomplete || merged.Summary[CheckStatusBehind] != 1 {
		t.Errorf("%s %v (-want +got):\n%s", merged.Verdict, merged.Summary, diff)
	}
}

// Steps and SKUs take turns in the repairs of one run.
func TestMostRepairsAreShared(t *testing.T) {
	t.Parallel()
	items := func(n int, sku string) []*item {
		out := make([]*item, n)
		for i := range out {
			out[i] = &item{finding: &Finding{Scope: Scope{SKUID: sku}}}
		}
		return out
	}
	for most, want := range map[int][]int{0: {100, 3, 50}, 2: {1, 1, 0}, 12: {5, 3, 4}, 1000: {100, 3, 50}} {
		groups := [][]*item{items(100, "a"), items(3, "b"), items(50, "a")}
		(&repairer{options: RepairOptions{Max: most}}).share([][]*item{slices.Concat(groups[0], groups[1]), groups[2]})
		got := make([]int, len(groups))
		for i, group := range groups {
			for _, it := range group {
				if it.finding.Repair.State == RepairStatePlanned {
					got[i]++
				}
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("at most %d (-want +got):\n%s", most, diff)
		}
	}
}

// Findings that are only informative are bounded too, and the omitted ones are counted.
func TestCancelledOrdersBeyondTheBound(t *testing.T) {
	t.Parallel()
	r := newRun(&Reconciler{}, Checks(), Options{Deep: true})
	p := newSetPass(r.source, r.checks, r.options, nil)
	p.beyond[checkIn{CheckCancelledHoldsStock, reservation.Scope{}}] = 7
	p.conclude(r.report)
	r.report.finish(time.Now())
	if r.report.Summary[CheckCancelledHoldsStock] != 7 || r.report.Omitted[CheckCancelledHoldsStock] != 7 || r.report.Verdict != VerdictConsistent {
		t.Errorf("%+v", r.report)
	}
}
