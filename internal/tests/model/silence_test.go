//go:build !race

package model

import "testing"

// A consumer has dropped the messages of a small activity, with one buyer in each bucket, so that no bucket's limit is
// reached. The model of reservations shows that any release is safe. This one is about who loses a purchase.
func TestSilence(t *testing.T) {
	t.Parallel()
	type m = silenceRules
	check[silentActivity](t, map[string]configuration[m]{
		"the rules in force":            {model: m{}},
		"only the early check counts":   {breaks: "unapproved", model: m{noCheckBeforeRelease: true}},
		"a resend lifts the halt":       {breaks: "unapproved", model: m{resendLifts: true}},
		"an approval releases at once":  {breaks: "before its expiry", model: m{releasesAtOnce: true}},
		"approved buyers count again":   {breaks: "asked twice", model: m{countsApproved: true}},
		"a low count closes every task": {breaks: "unapproved", model: m{closesOnCount: true}},
	})
}

type silenceRules struct {
	noCheckBeforeRelease, resendLifts, releasesAtOnce, countsApproved, closesOnCount bool // planted faults
}

type silentBuyer struct {
	claim                             claim
	queued, expired, halted, approved bool
}

func (b silentBuyer) silent() bool { return b.claim == unclaimed && !b.queued }

type silentActivity [3]silentBuyer

func (silenceRules) start() silentActivity { return silentActivity{} }

func (m silenceRules) review(a *silentActivity) {
	counts := func(b silentBuyer) bool { return b.silent() && (!b.approved || m.countsApproved) }
	var silent int8
	for _, b := range a {
		silent += oneIf(counts(b))
	}
	exceeded := 2*int(silent) > len(a)
	for i, b := range a {
		switch {
		case exceeded && counts(b):
			a[i].halted = true
		case b.claim != unclaimed, !exceeded && m.closesOnCount:
			a[i].halted = false
		}
	}
}

func (m silenceRules) next(s *steps[silentActivity]) {
	s.try("early check", "", m.review)
	for i, b := range s.from {
		s.try("expire", names[i], func(a *silentActivity) { a[i].expired = true })
		if b.queued && b.claim == unclaimed {
			s.try("drop", names[i], func(a *silentActivity) { a[i].queued = false })
			s.try("order", names[i], func(a *silentActivity) { a[i].claim = claimOrder })
		}
		if b.silent() && b.expired {
			s.try("row 14", names[i], func(a *silentActivity) {
				if !m.noCheckBeforeRelease {
					m.review(a)
				}
				if a[i].approved || !a[i].halted {
					a[i].claim = claimFenced
				}
			})
		}
		if b.silent() && b.halted {
			s.try("resend", names[i], func(a *silentActivity) { a[i].queued, a[i].halted = true, !m.resendLifts })
			s.try("approve", names[i], func(a *silentActivity) {
				a[i].approved, a[i].halted = true, false
				if m.releasesAtOnce {
					a[i].claim = claimFenced
				}
			})
		}
	}
}

func (silenceRules) violation(a silentActivity) string {
	for _, b := range a {
		switch {
		case b.claim == claimFenced && !b.approved:
			return "an unapproved release"
		case b.claim == claimFenced && !b.expired:
			return "a reservation is released before its expiry"
		case b.approved && b.halted:
			return "the operator is asked twice"
		}
	}
	return ""
}
