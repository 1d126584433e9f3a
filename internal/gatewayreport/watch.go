package gatewayreport

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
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
	CauseNotReporting:  time.Minute,
	CauseRestarting:    time.Minute,
	CauseInstanceLost:  time.Minute,
	CauseCallsFail:     time.Minute + latestPeriod, // a failure stays in the reports for that period
	CauseInstanceFails: time.Minute + latestPeriod,
	CauseKeys:          RollingUpdate,
	CauseMessages:      RollingUpdate,
	CauseCertificate:   3 * time.Minute,
	CausePostgres:      3 * time.Minute,
}

// setupCauses are about how an instance is set up, so no fault of Redis can cause them.
var setupCauses = []string{CauseCertificate, CauseKeys, CauseMessages, CausePostgres}

// Watch is what the daemon remembers between two checks. It is stored in PostgreSQL and uses that clock, so it survives
// a change of leader and the loss of Redis.
type Watch struct {
	CheckedAt  time.Time            `json:"checked_at"`
	LastReport time.Time            `json:"last_report"` // zero if no gateway has ever reported
	RetiredAt  time.Time            `json:"retired_at"`  // when an operator last dismissed the missing gateways
	Since      map[string]time.Time `json:"since"`       // when each current problem was first seen, by its timer
	Blind      bool                 `json:"blind"`       // a fault of Redis kept the last check from judging a sale's gateways

	LastServer  *Server   `json:"last_server,omitempty"`
	ExcusedAt   time.Time `json:"excused_at,omitzero"`    // an instance that went silent before this is not missed
	NoPurchases bool      `json:"no_purchases,omitempty"` // at the last check, every purchase failed
}

// Finding is a problem of the whole fleet.
type Finding struct {
	Problem

	Instances int
	Lasting   bool // it has lasted long enough for a task, or has one
}

// sighting is a problem at one check.
type sighting struct {
	Problem

	timer     string // its key in [Watch].Since
	instances int
	lull      bool // it is uncertain just now, which neither ends the problem nor opens a task
}

// Excuse stops missing the instances that went silent before a time.
func (w *Watch) Excuse(before time.Time) {
	if before.After(w.ExcusedAt) {
		w.ExcusedAt = before
	}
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
	sightings := slices.Concat(w.findDown(f, open), w.findLost(now, f), w.findFailingCalls(f, open), f.findWrongSetups())

	before := w.Since
	if now.Sub(w.CheckedAt).Abs() > maxGap {
		before = nil
	}

	w.CheckedAt = now
	w.Since = map[string]time.Time{}
	w.NoPurchases = f.traffic.noPurchaseWorks()

	lasting := map[string][]sighting{}
	for _, s := range sightings {
		w.Since[s.timer] = cmp.Or(before[s.timer], now)
		due := now.Sub(w.Since[s.timer]) >= firesAfter[s.Cause]-jitter
		if open[s.Cause] || (due && !s.lull) {
			lasting[s.Cause] = append(lasting[s.Cause], s)
		}
	}

	// The fleet's task covers its instances. While nobody is served, that task is about to open.
	_, fleetFails := w.Since[CauseCallsFail]
	if !open[CauseInstanceFails] && (lasting[CauseCallsFail] != nil || (fleetFails && f.traffic.latest.served() == 0)) {
		delete(lasting, CauseInstanceFails)
	}

	for _, s := range slices.CompactFunc(sightings, func(a, b sighting) bool { return a.Cause == b.Cause }) {
		findings = append(findings, findingOf(s.Cause, lasting[s.Cause]))
	}

	return findings
}

func findingOf(cause string, lasting []sighting) Finding {
	finding := Finding{Lasting: len(lasting) > 0}

	var details []string
	for _, s := range lasting {
		finding.Instances += s.instances
		details = append(details, s.Detail)
	}

	finding.Problem = Problem{cause, strings.Join(details[:min(len(details), maxNamed)], ", ")}

	return finding
}

// Discard takes back a check that a fault of Redis has spoiled, given the watch from before it. The problems that such
// a fault can cause start again, so that the gateways get their full time to recover.
func (w *Watch) Discard(before Watch) {
	w.CheckedAt = before.CheckedAt
	w.Since = maps.Clone(before.Since)
	w.LastServer = before.LastServer

	maps.DeleteFunc(w.Since, func(timer string, _ time.Time) bool { return !slices.Contains(setupCauses, timer) })
}

func (f Fleet) findWrongSetups() (all []sighting) {
	for _, cause := range setupCauses {
		for _, instance := range f.Instances {
			for _, p := range instance.Problems {
				if p.Cause == cause {
					all = append(all, sighting{Problem: p.of(instance.Name), timer: cause, instances: 1})
				}
			}
		}
	}

	return all
}

// findFailingCalls times each instance alone, so that the brief failures of several do not add up.
func (w *Watch) findFailingCalls(f Fleet, open map[string]bool) (all []sighting) {
	state, failures := f.judgeCalls(f.traffic, open[CauseCallsFail])
	if state != callsWork {
		all = append(all, sighting{Problem{CauseCallsFail, failures.String()}, CauseCallsFail, f.Reporting(), state == callsLull})
	}

	reporting := map[string]bool{}
	for _, process := range f.where(func(i Instance) bool { return i.State == Reporting }) {
		reporting[process.Name] = true
	}

	for _, name := range slices.Sorted(maps.Keys(reporting)) {
		timer := CauseInstanceFails + " " + name
		_, failedBefore := w.Since[timer]

		state, failures := f.judgeCalls(f.byName[name], failedBefore && open[CauseInstanceFails])
		if state != callsWork {
			all = append(all, sighting{Problem{CauseInstanceFails, failures.String()}.of(name), timer, 1, state == callsLull})
		}
	}

	return all
}

// of names the instance in the detail.
func (p Problem) of(instance string) Problem {
	return Problem{p.Cause, instance + " (" + p.Detail + ")"}
}
