package reconcile

import (
	"cmp"

	"github.com/seckill/reconciler/reservation"
)

// contradiction is a possible finding, as one round saw it.
type contradiction struct {
	check   string
	scope   reservation.Scope
	subject string // the reservation or request; empty: the scope
	cause   string // tells contradictions of one check apart
	lo, hi  int64  // by how much the sides differ, where that is a number; both bounds included
	message string
	manual  bool // this one is not repaired automatically, whatever its check
	redis   map[string]any
	pg      map[string]any
}

func (c contradiction) same(other contradiction) bool {
	return c.cause == other.cause && max(c.lo, other.lo) <= min(c.hi, other.hi)
}

// alike reports whether both have the same cause and direction.
func (c contradiction) alike(other contradiction) bool {
	return c.cause == other.cause && (c.lo > 0) == (other.lo > 0) && (c.hi < 0) == (other.hi < 0)
}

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
		Check: check.ID, Severity: check.Severity, Scope: jsonScope(c.scope), Subject: cmp.Or(c.subject, c.scope.Tag()),
		Message: c.message, Evidence: Evidence{Redis: c.redis, Postgres: c.pg}, Rounds: st.rounds,
		Repair: Repair{Kind: check.Repair, State: RepairStateNone, Detail: check.Advice},
		cause:  c.cause,
	}
}
