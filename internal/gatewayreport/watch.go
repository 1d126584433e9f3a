package gatewayreport

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/condition"
)

const (
	// Lead is how long before its start a sale needs healthy gateways.
	Lead = 30 * time.Minute
	// RollingUpdate is how long instances may have different settings. It is Kubernetes' default progress deadline.
	RollingUpdate = 10 * time.Minute

	// maxGap is the longest pause between two checks across which a problem is taken to have lasted.
	maxGap = 90 * time.Second
	// jitter keeps a check that comes a little early from delaying a task by a whole interval.
	jitter = 2 * time.Second

	maxNamed = 5 // instances in a finding
)

// firesAfter lists the causes that open a task, and how long each must last.
var firesAfter = map[string]time.Duration{
	CauseNotReporting: time.Minute,
	CauseCallsFail:    time.Minute + latestPeriod, // a failure stays in the reports for that period
	CauseKeys:         RollingUpdate,
	CauseMessages:     RollingUpdate,
	CauseCertificate:  3 * time.Minute,
	CausePostgres:     3 * time.Minute,
}

// Watch is what the daemon remembers between two checks. It is stored in PostgreSQL and uses that clock, so it survives
// a change of leader and the loss of Redis.
type Watch struct {
	CheckedAt  time.Time            `json:"checked_at"`
	LastReport time.Time            `json:"last_report"` // zero if no gateway has ever reported
	RetiredAt  time.Time            `json:"retired_at"`  // when an operator last dismissed the missing gateways
	Since      map[string]time.Time `json:"since"`       // when each current problem was first seen, by cause
	Blind      bool                 `json:"blind"`       // a fault of Redis kept the last check from judging a sale's gateways
}

// Finding is a problem of the whole fleet.
type Finding struct {
	Problem

	Instances int
	Lasting   bool // it has lasted long enough for a task, or has one

	lull bool // few calls arrive just now, which neither ends the problem nor opens a task
}

// ExpectsReports is false for a shop that has never run the service, or has retired it.
func (w *Watch) ExpectsReports() bool { return w.LastReport.After(w.RetiredAt) }

// Saw notes when a gateway last reported.
func (w *Watch) Saw(now time.Time, r Reading) {
	for _, stored := range r.Reports {
		if at := now.Add(-r.Now.Sub(stored.At).Abs()); at.After(w.LastReport) {
			w.LastReport = at
		}
	}
}

// Check returns the fleet's problems, and remembers when each began. It takes the causes of the open tasks.
func (w *Watch) Check(now time.Time, f Fleet, open map[string]bool) (findings []Finding) {
	tracker := condition.Tracker[string]{}
	if now.Sub(w.CheckedAt).Abs() <= maxGap {
		for cause, since := range w.Since {
			tracker[cause] = condition.Restored(since)
		}
	}

	w.CheckedAt = now
	w.Since = map[string]time.Time{}

	for _, cause := range slices.Sorted(maps.Keys(firesAfter)) {
		finding, found := w.find(cause, f, open[cause])
		if !found {
			continue
		}

		rule := condition.Rule{For: firesAfter[cause] - jitter}
		status := tracker.Next(rule, now, map[string]condition.Value{cause: condition.True}, condition.False)[cause]
		w.Since[cause] = status.ActiveAt
		finding.Lasting = open[cause] || (status.State == condition.Firing && !finding.lull)
		findings = append(findings, finding)
	}

	return findings
}

// Discard takes back a check that a fault of Redis has spoiled, given the watch from before it. The problems that such
// a fault can cause start again, so that the gateways get their full time to recover.
func (w *Watch) Discard(before Watch) {
	w.CheckedAt = before.CheckedAt
	w.Since = maps.Clone(before.Since)

	delete(w.Since, CauseNotReporting)
	delete(w.Since, CauseCallsFail)
}

func (w *Watch) find(cause string, f Fleet, open bool) (_ Finding, found bool) {
	switch cause {
	case CauseNotReporting:
		return Finding{Problem: Problem{Cause: cause}}, f.Reporting() == 0 && w.ExpectsReports()
	case CauseCallsFail:
		return f.failingCalls(open)
	}

	var affected []string
	for _, instance := range f.Instances {
		for _, p := range instance.Problems {
			if p.Cause == cause {
				affected = append(affected, instance.Name+" ("+p.Detail+")")
			}
		}
	}

	detail := strings.Join(affected[:min(len(affected), maxNamed)], ", ")

	return Finding{Problem: Problem{cause, detail}, Instances: len(affected)}, len(affected) > 0
}

// failingCalls judges a lull by the last minute, because only calls that succeed show that the problem is over.
func (f Fleet) failingCalls(open bool) (_ Finding, found bool) {
	finding := Finding{Problem: Problem{CauseCallsFail, f.latest.failures().String()}, Instances: f.Reporting()}
	if f.latest.mostlyFailed(trickleIn(latestPeriod)) {
		return finding, true
	}

	if f.latest.buyersAnswered() > 0 && !f.latest.mostlyFailed(0) {
		return Finding{}, false
	}

	tolerated := trickleIn(time.Minute)
	if open {
		tolerated = 0
	}

	finding.lull = true
	finding.Detail = f.lastMinute.failures().String()

	return finding, f.lastMinute.mostlyFailed(tolerated)
}
