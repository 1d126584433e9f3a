package reconcile

import (
	"cmp"
	"slices"

	"github.com/seckill/reconciler/reservation"
)

// checkIn is a check in a scope.
type checkIn struct {
	check string
	scope reservation.Scope
}

// streak follows one contradiction through consecutive rounds.
type streak struct {
	last   contradiction
	rounds int
	same   bool // the last two rounds saw the same
	alike  bool // all rounds saw the same direction
}

// persistent is the number of rounds after which a contradiction is a finding even if its size varies.
const persistent = 3

// settled reports whether the contradiction has become a finding.
func (st *streak) settled() bool { return st.same || (st.alike && st.rounds >= persistent) }

func newStreak(c contradiction) *streak { return &streak{last: c, rounds: 1, alike: true} }

func (st *streak) finding() Finding {
	c := st.last
	check := checkOf(c.check)
	if c.manual {
		check.Repair = RepairManual
	}
	return Finding{
		Check: check.ID, Severity: cmp.Or(c.severity, check.Severity), Scope: jsonScope(c.scope), Subject: cmp.Or(c.subject, c.scope.Tag()),
		Message: c.message, Evidence: Evidence{Redis: c.redis, Postgres: c.pg}, Rounds: st.rounds,
		Repair: Repair{Kind: check.Repair, State: RepairStateNone, Detail: check.Advice},
		cause:  c.cause, facts: c.identity(), status: c.status, noTask: c.noTask, unasked: c.unasked,
	}
}

// updateStreaks runs the checks on a reading, and compares their results with those of earlier rounds.
func (r *run) updateStreaks(k *skuReading) {
	seen := map[checkIn]contradiction{}
	for _, check := range r.checks {
		if check.compare == nil {
			continue
		}
		for _, c := range check.compare(k) {
			if r.options.selects(c.scope) && !r.accepted.cover(c) {
				seen[checkIn{c.check, c.scope}] = c
			}
		}
	}
	for key := range r.open {
		if _, stands := seen[key]; !stands && k.shows(key) {
			delete(r.open, key)
			r.moved[key.scope] = true
		}
	}
	for key, c := range seen {
		st := r.open[key]
		if st == nil {
			r.open[key] = newStreak(c)
			continue
		}
		st.same, st.alike = st.last.same(c), st.alike && st.last.alike(c)
		st.last = c
		st.rounds++
	}
}

// shows reports whether the reading is complete enough to show the contradiction.
func (k *skuReading) shows(key checkIn) bool {
	if key.scope.ActivityID != k.SKU.ActivityID || key.scope.SKUID != k.SKU.SKUID {
		return false
	}
	s := k.ByName[key.scope]
	switch key.check {
	case CheckUnregisteredScope:
		return k.unregisteredRead()
	case CheckAllocationMismatch:
		return s != nil && s.Full && k.allRead(key.scope.Version, false)
	case CheckOversold, CheckOffersTooMany:
		return s != nil && k.allRead(key.scope.Version, true)
	default:
		return s != nil && s.Full && !s.Failed()
	}
}

// allRead reports whether every bucket of a version was read. With full, the stock alone is not enough.
func (k *skuReading) allRead(version int64, full bool) bool {
	return !slices.ContainsFunc(k.Scopes, func(s *scopeReading) bool {
		return s.Scope.Version == version && (s.Failed() || (full && !s.Full))
	})
}
