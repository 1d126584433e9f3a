package reconcile

import (
	"testing"

	"github.com/seckill/reconciler/reservation"
)

// An unexplained drift in either direction needs an operator.
func TestUnexplainedDriftAsksForARecount(t *testing.T) {
	t.Parallel()
	at := jsonScope(reservation.Scope{ActivityID: "a", SKUID: "s", Version: 1})
	drift := Finding{Check: CheckCountDrift, Severity: SeverityCritical, Scope: at, Subject: at.Reservation().Tag(), Repair: Repair{Kind: RepairNone}}
	leaked := Finding{Check: CheckLeakedReservation, Severity: SeverityError, Scope: at, Subject: "r", Repair: Repair{Kind: RepairManual}}
	waiting := Finding{Check: CheckOrderAfterRelease, Severity: SeverityCritical, Scope: at, Subject: "r", Repair: Repair{Kind: RepairManual}}
	for name, c := range map[string]struct {
		deviation int64
		compared  bool
		findings  []Finding
		want      bool
	}{
		"held by nobody":                      {3, true, []Finding{drift}, true},
		"members were not compared":           {3, false, []Finding{drift}, false},
		"reservations are lost":               {-3, true, []Finding{drift, {Check: CheckLostReservation, Severity: SeverityCritical, Scope: at}}, false},
		"held, and for sale":                  {-3, true, []Finding{drift}, true},
		"beside a key without expiry":         {-3, true, []Finding{drift, {Check: CheckMissingTTL, Severity: SeverityError, Scope: at}}, true},
		"an order waits for its unit":         {-1, true, []Finding{drift, waiting}, false},
		"more than the waiting order lacks":   {-6, true, []Finding{drift, waiting}, true},
		"the waiting order hides a unit":      {0, true, []Finding{waiting}, true},
		"something else has to be done first": {3, true, []Finding{drift, leaked}, false},
	} {
		r := &Report{Scopes: []ScopeReport{{Scope: at, Deviation: &c.deviation}}, Findings: c.findings, members: map[Scope]bool{at: c.compared}}
		asked := false
		for _, task := range r.Tasks(nil) {
			asked = asked || task.Kind == CheckCountDrift
		}
		if asked != c.want {
			t.Errorf("%s: a task %v, want %v", name, asked, c.want)
		}
	}
}

// A task about a released reservation stays open while any hash of its scope is lost.
// The lost hash may be that reservation's, and restoring it from its request result would take no unit.
func TestALostHashDisprovesNoRelease(t *testing.T) {
	t.Parallel()
	scope := reservation.Scope{ActivityID: "a", SKUID: "s", Version: 1}
	at := jsonScope(scope)
	report := func(findings ...Finding) *Report {
		return &Report{
			Verdict: VerdictDrift, Scopes: []ScopeReport{{Scope: at}}, Findings: findings,
			Summary: map[string]int{CheckOrderAfterRelease: 0, CheckLostReservation: len(findings)},
			members: map[Scope]bool{at: true}, unfiltered: true,
		}
	}
	if r := report(); !r.Disproves(CheckOrderAfterRelease, scope) {
		t.Error("a complete comparison without the finding does not end its task")
	}
	lost := Finding{Check: CheckLostReservation, Scope: at, Repair: Repair{State: RepairStateFailed}}
	if r := report(lost); r.Disproves(CheckOrderAfterRelease, scope) {
		t.Error("the task ends although a hash of the scope is lost")
	}
	elsewhere := lost
	elsewhere.Scope.Bucket = 1
	if r := report(elsewhere); !r.Disproves(CheckOrderAfterRelease, scope) {
		t.Error("a hash that another scope lost keeps the task")
	}
}

// The numbers alone look right beside a deficit, so a run that could not judge the scope must leave the task open.
func TestOnlyARunThatJudgesItDisprovesADriftBesideADeficit(t *testing.T) {
	t.Parallel()
	scope := reservation.Scope{ActivityID: "a", SKUID: "s", Version: 1}
	at := jsonScope(scope)
	waiting := Finding{Check: CheckOrderAfterRelease, Severity: SeverityCritical, Scope: at}
	leaked := Finding{Check: CheckLeakedReservation, Severity: SeverityError, Scope: at}
	for name, c := range map[string]struct {
		members, inMotion bool
		findings          []Finding
		want              bool
	}{
		"at rest":                   {true, false, []Finding{waiting}, true},
		"in motion":                 {true, true, []Finding{waiting}, false},
		"in motion, no order waits": {true, true, nil, true},
		"beside another finding":    {true, false, []Finding{waiting, leaked}, false},
		"only the numbers":          {false, false, nil, false},
	} {
		r := &Report{
			Verdict: VerdictDrift, Scopes: []ScopeReport{{Scope: at, Deviation: new(int64(-1)), InMotion: c.inMotion}}, Findings: c.findings,
			Summary: map[string]int{CheckCountDrift: 1, CheckDeficit: 0}, members: map[Scope]bool{at: c.members}, unfiltered: true,
		}
		if got := r.DisprovesCause(CheckCountDrift, CauseBesideDeficit, scope); got != c.want {
			t.Errorf("%s: disproved %t, want %t", name, got, c.want)
		}
		if delete(r.Summary, CheckCountDrift); r.DisprovesCause(CheckCountDrift, CauseBesideDeficit, scope) {
			t.Errorf("%s: disproved by a run that did not check count_drift", name)
		}
	}
}
