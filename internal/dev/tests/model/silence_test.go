//go:build !race

package model

import (
	"strconv"
	"testing"
)

// A consumer has dropped the messages of a small activity, with one buyer in each bucket, so that no bucket's limit is
// reached. The model of reservations shows that any release is safe. This one is about who loses a purchase.
func TestSilence(t *testing.T) {
	t.Parallel()
	type m = silenceRules
	check[silentActivity](t, map[string]configuration[m]{
		"the rules in force":            {model: m{}},
		"only the walk counts":          {breaks: "unapproved", model: m{noCheckBeforeRelease: true}},
		"a resend lifts the halt":       {breaks: "unapproved", model: m{resendLifts: true}},
		"an approval waits":             {breaks: "is undone", model: m{waitsForExpiry: true}},
		"an approval fences a queue":    {breaks: "before its expiry", model: m{fencesQueued: true}},
		"an approval needs no fence":    {breaks: "order came first", model: m{overridesOrder: true}},
		"approved buyers count again":   {breaks: "asked twice", model: m{countsApproved: true}},
		"a low count closes every task": {breaks: "unapproved", model: m{closesOnCount: true}},
	})
}

type silenceRules struct {
	// These are planted faults.
	noCheckBeforeRelease, resendLifts, countsApproved, closesOnCount bool
	waitsForExpiry, fencesQueued, overridesOrder                     bool
}

type silentBuyer struct {
	claim                             claim
	queued, expired, halted, approved bool

	repeated bool // only the copy of an early resend is queued, which hides no silence
	listed   bool // a preview has shown the buyer as silent
	toldLost bool // an approval's result has said that the buyer loses the purchase
	ordered  bool
}

func (b silentBuyer) silent() bool { return b.claim == unclaimed && (!b.queued || b.repeated) }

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
	s.try("walk", "", m.review)
	for i, b := range s.from {
		s.try("expire", names[i], func(a *silentActivity) { a[i].expired = true })
		if b.queued && b.claim == unclaimed {
			s.try("drop", names[i], func(a *silentActivity) { a[i].queued = false })
			s.try("order", names[i], func(a *silentActivity) {
				a[i].claim = claimOrder
				a[i].ordered = true
			})
		}
		if b.silent() && !b.queued && b.expired {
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
			s.try("resend", names[i], func(a *silentActivity) {
				a[i].queued = true
				a[i].repeated = false
				a[i].halted = !m.resendLifts
			})
		}
		if i == 0 { // the other buyers only have to reach the limit
			m.beforeExpiry(s, i)
		} else if b.silent() && b.halted {
			s.try("preview and approve", names[i], func(a *silentActivity) { m.approve(&a[i]) })
		}
	}
}

// beforeExpiry lets an early resend, and so an order, come between a preview and its approval.
func (m silenceRules) beforeExpiry(s *steps[silentActivity], i int) {
	b := s.from[i]

	if b.silent() && !b.expired {
		s.try("early resend", names[i], func(a *silentActivity) {
			a[i].queued = true
			a[i].repeated = true
		})
	}
	if b.silent() && b.halted {
		s.try("preview", names[i], func(a *silentActivity) { a[i].listed = true })
	}
	if b.listed {
		s.try("approve", names[i], func(a *silentActivity) { m.approve(&a[i]) })
	}

	if b.claim == unclaimed && !b.silent() && !b.listed {
		s.try("approve in flight", names[i], func(a *silentActivity) {
			a[i].approved = true
			a[i].halted = false
			if m.fencesQueued {
				a[i].claim = claimFenced
			}
		})
	}
}

// approve fences a listed buyer, unless an order came first.
func (m silenceRules) approve(b *silentBuyer) {
	b.listed = true
	b.approved = true
	b.halted = false
	if b.claim == claimOrder && !m.overridesOrder {
		return
	}

	b.toldLost = true
	if !m.waitsForExpiry {
		b.claim = claimFenced
	}
}

func (silenceRules) violation(a silentActivity) string {
	for _, b := range a {
		switch {
		case b.claim == claimFenced && !b.approved:
			return "an unapproved release"
		case b.claim == claimFenced && b.ordered:
			return "a reservation is released although its order came first"
		case b.toldLost && b.ordered:
			return "an approved release is undone"
		case b.claim == claimFenced && !b.expired && !b.listed:
			return "a reservation that no preview listed is released before its expiry"
		case b.approved && b.halted:
			return "the operator is asked twice"
		}
	}
	return ""
}

// A consumer answers some buyers and drops others, one in each bucket. Without an operator, no more of them may lose
// their purchase than one bucket's limit allows, and a halt must last exactly as long as it protects somebody.
func TestSilenceLimit(t *testing.T) {
	t.Parallel()
	type m = limitRules
	check[partlySilent](t, map[string]configuration[m]{
		"the rules in force":               {model: m{}},
		"only a majority halts":            {breaks: "more than the limit", model: m{noSum: true}},
		"earlier releases do not count":    {breaks: "more than the limit", model: m{forgetsReleases: true}},
		"answers alone close a halt":       {breaks: "all-clear", model: m{ignoresTheRest: true}},
		"an incomplete check closes halts": {breaks: "all-clear", model: m{trustsIncomplete: true}},
		"only claims end a wait":           {breaks: "nobody is left", model: m{needsClaims: true}},
		"closed halts name nobody":         {breaks: "most were answered", model: m{forgetsClosed: true}},
		"a halt closes during its resend":  {breaks: "second incident", model: m{ignoresResends: true}},
	})
}

type limitRules struct {
	noSum, forgetsReleases, ignoresTheRest, trustsIncomplete, needsClaims, forgetsClosed, ignoresResends bool // planted faults
}

const silentLimit = 1

type buyerFate uint8

const (
	fateQueued buyerFate = iota
	fateSilent
	fateResent
	fateAnswered
	fateFenced
	fateCleanedUp // released by the shop's own job, without a claim
)

type partlySilent struct {
	fates         [5]buyerFate
	halted, named [5]bool // named by a halt of the current incident
	falseAllClear bool
}

func (a *partlySilent) count(fate buyerFate) (n int8) {
	for _, f := range a.fates {
		n += oneIf(f == fate)
	}
	return n
}

func (a *partlySilent) mostlyAnswered(among [5]bool) bool {
	var all, answered int8
	for i, f := range a.fates {
		all += oneIf(among[i])
		answered += oneIf(among[i] && f == fateAnswered)
	}
	return 2*answered > all
}

func (a *partlySilent) aboveLimit() bool {
	return a.count(fateSilent) > 0 && a.count(fateSilent)+a.count(fateFenced) > silentLimit
}

func (limitRules) start() partlySilent { return partlySilent{} }

func (m limitRules) exceeded(a *partlySilent) bool {
	switch {
	case m.noSum:
		return 2*int(a.count(fateSilent)) > len(a.fates)
	case m.forgetsReleases:
		return a.count(fateSilent) > silentLimit
	default:
		return a.aboveLimit()
	}
}

func (m limitRules) halt(a *partlySilent) {
	for i, f := range a.fates {
		if f == fateSilent && m.exceeded(a) {
			a.halted[i], a.named[i] = true, true
		}
	}
}

func (m limitRules) closeHalts(a *partlySilent, seemsExceeded bool) {
	among := a.named
	if m.forgetsClosed {
		among = a.halted
	}
	recovered := a.mostlyAnswered(among) && (!seemsExceeded || m.ignoresTheRest)
	for i, f := range a.fates {
		if f == fateResent && !m.ignoresResends {
			continue
		}
		if recovered || f == fateAnswered || f == fateCleanedUp && !m.needsClaims {
			a.halted[i] = false
		}
	}
	if none := [5]bool{}; a.halted == none && a.named != none {
		a.named, a.falseAllClear = none, m.exceeded(a)
	}
}

func (m limitRules) review(a *partlySilent) {
	m.halt(a)
	m.closeHalts(a, m.exceeded(a))
}

func (m limitRules) next(s *steps[partlySilent]) {
	s.try("walk", "", m.review)
	if m.trustsIncomplete {
		s.try("walk that sees nobody", "", func(a *partlySilent) { m.closeHalts(a, false) })
	}
	for i, f := range s.from.fates {
		buyer := strconv.Itoa(i)
		if f == fateSilent && s.from.halted[i] {
			s.try("resend", buyer, func(a *partlySilent) { a.fates[i] = fateResent })
		}
		if f == fateQueued || f == fateSilent || f == fateResent {
			s.try("drop", buyer, func(a *partlySilent) { a.fates[i] = fateSilent })
			s.try("order", buyer, func(a *partlySilent) { a.fates[i] = fateAnswered })
		}
		if f == fateSilent {
			s.try("clean up", buyer, func(a *partlySilent) { a.fates[i] = fateCleanedUp })
			s.try("row 14", buyer, func(a *partlySilent) {
				if m.halt(a); !a.halted[i] {
					a.fates[i] = fateFenced
				}
			})
		}
	}
}

func (m limitRules) violation(a partlySilent) string {
	if a.falseAllClear {
		return "an all-clear while too many buyers are unanswered"
	}
	m.review(&a)
	for i, f := range a.fates {
		if f == fateResent && !a.halted[i] {
			return "a resent buyer waits as a second incident"
		}
	}
	switch halted := a.halted != [5]bool{} && a.count(fateResent) == 0; {
	case a.count(fateFenced) > silentLimit:
		return "more than the limit lose their purchase"
	case halted && a.count(fateSilent) == 0:
		return "a halt stays although nobody is left"
	case halted && a.mostlyAnswered(a.named) && !a.aboveLimit():
		return "a halt stays although most were answered"
	default:
		return ""
	}
}
