//go:build !race

package model

import "testing"

// One click, by an app that retries and polls through any gateway. The sale rolls from version 0 to 1, replies get
// lost, and Redis may lose either version. Only the version on sale is rebuilt, and not once it is closed.
// A version can end, drain and be extended.
func TestAnswers(t *testing.T) {
	t.Parallel()
	type m = answerRules
	const falseRefusal = "was refused"
	check[click](t, map[string]configuration[m]{
		"the rules in force":                  {model: m{}},
		"a retry ignores the earlier version": {breaks: "two units", model: m{noSearch: true}},
		"a retry ignores a lost version":      {breaks: "two units", model: m{noOrderSearch: true}},
		"a stale gateway trusts its version":  {breaks: falseRefusal, model: m{noReread: true}},
		"a missing bucket means not found":    {breaks: falseRefusal, model: m{missingIsNotFound: true}},
		"a lookup takes the first outcome":    {breaks: falseRefusal, model: m{firstOutcome: true}},
		"a rebuild pauses its bucket":         {breaks: falseRefusal, model: m{rebuildPauses: true}},
		"a closed bucket need not drain":      {breaks: falseRefusal, model: m{closedIsOver: true}},
		"a drained bucket hides its orders":   {breaks: falseRefusal, model: m{noOrderAtDeadEnd: true}},
		"an ended sale drains unseen":         {breaks: falseRefusal, model: m{drainsUnseen: true}},
		"an extended sale stays drained":      {breaks: falseRefusal, model: m{staysDrained: true}},
		"a drained bucket stays busy":         {breaks: "never gets a final answer", model: m{neverOver: true}},
	})
}

type answerRules struct {
	noSearch, noOrderSearch, noReread, missingIsNotFound, firstOutcome, rebuildPauses bool // planted faults
	closedIsOver, noOrderAtDeadEnd, neverOver, drainsUnseen, staysDrained             bool
}

// reply is what the app hears.
type reply uint8

const (
	heardBusy reply = iota
	heardQueued
	heardOrder
	heardRefusal // or NOT_FOUND
)

// clickInVersion is the click's state in one version.
type clickInVersion struct {
	stored           answer // in Redis
	lost, rebuilding bool
	message, ordered bool
	closed, drained  bool // in the registry
	ended            bool
}

type click struct {
	in     [2]clickInVersion
	onSale int8
	heard  reply // the last answer that was not busy
}

func (answerRules) start() click { return click{} }

func (v *clickInVersion) hasUnit() bool { return v.message || v.ordered }

func (v *clickInVersion) progress() reply {
	if v.ordered {
		return heardOrder
	}
	return heardQueued
}

// buy is a marked retry at a gateway that sells the given version, and knows no later one.
func (m answerRules) buy(c *click, version int8) reply {
	if old := &c.in[0]; version == 1 && !m.noSearch && (old.stored == accepted || old.lost && old.ordered && !m.noOrderSearch) {
		return old.progress()
	}
	v := &c.in[version]
	switch {
	case v.lost && (!v.rebuilding || !m.rebuildPauses):
		return m.deadEnd(c, version)
	case v.stored != noAnswer:
	case v.lost, v.closed, v.ended, version != c.onSale:
		v.stored = refused
	default:
		v.stored, v.message = accepted, true
	}
	if v.stored == accepted {
		return v.progress()
	}
	return m.refusal(c, version)
}

// deadEnd answers from PostgreSQL, because Redis lacks the version.
func (m answerRules) deadEnd(c *click, version int8) reply {
	switch v := c.in[version]; {
	case v.ordered && !m.noOrderAtDeadEnd:
		return heardOrder
	case v.drained && !m.neverOver, v.closed && m.closedIsOver:
		return m.refusal(c, version)
	default:
		return heardBusy
	}
}

func (m answerRules) refusal(c *click, version int8) reply {
	if version != c.onSale && !m.noReread {
		return heardBusy
	}
	return heardRefusal
}

func (m answerRules) lookup(c *click, version int8) reply {
	for _, v := range c.in[:version+1] {
		switch {
		case v.ordered, v.stored == accepted:
			return v.progress()
		case v.stored == refused && m.firstOutcome:
			return heardRefusal
		}
	}
	if c.in[version].lost && !m.missingIsNotFound {
		return m.deadEnd(c, version)
	}
	return m.refusal(c, version)
}

func (m answerRules) ask(c *click, version int8) {
	ask := m.buy
	if c.heard == heardQueued {
		ask = m.lookup
	}
	if answer := ask(c, version); answer != heardBusy {
		c.heard = answer
	}
}

func (v *clickInVersion) consume() { v.ordered, v.message = v.hasUnit(), false }

// rebuild waits for the consumer, and then restores the order. A closed version is only noted as drained.
func (v *clickInVersion) rebuild() {
	switch {
	case v.message:
	case v.closed:
		v.drained = true
	case !v.lost:
	case !v.rebuilding:
		v.rebuilding = true
	case v.ordered:
		*v = clickInVersion{stored: accepted, ordered: true, ended: v.ended, drained: v.drained}
	default:
		v.lost, v.rebuilding = false, false
	}
}

// storeReport drains an ended version if Redis has it, and shows nothing undecided.
func (m answerRules) storeReport(v *clickInVersion) {
	undecided := v.stored == accepted && !v.ordered
	if v.ended && !undecided && (!v.lost || m.drainsUnseen) {
		v.drained = true
	}
}

// extend is refused for a lost version, which needs a rebuild first.
func (m answerRules) extend(v *clickInVersion) {
	if !v.lost && !v.closed {
		v.ended = false
		v.drained = v.drained && m.staysDrained
	}
}

func (m answerRules) next(s *steps[click]) {
	for version := range s.from.onSale + 1 {
		name := []string{"version 0", "version 1"}[version]
		if s.from.heard <= heardQueued {
			s.try("ask", name, func(c *click) { m.ask(c, version) })
		}
		if s.from.heard == heardBusy {
			s.try("buy, and lose the reply", name, func(c *click) { m.buy(c, version) })
		}
		s.try("consume", name, func(c *click) { c.in[version].consume() })
		// Missing keys of a closed version look like expired ones. A message that outlives them is a known limitation.
		if version == s.from.onSale || !s.from.in[version].message {
			s.try("Redis loses", name, func(c *click) {
				v := &c.in[version]
				v.stored, v.lost, v.rebuilding = noAnswer, true, false
			})
		}
	}
	s.try("rebuild", "", func(c *click) { c.in[c.onSale].rebuild() })
	s.try("close", "", func(c *click) { c.in[c.onSale].closed = true })
	s.try("end", "", func(c *click) { c.in[c.onSale].ended = true })
	s.try("store the report", "", func(c *click) { m.storeReport(&c.in[c.onSale]) })
	s.try("extend", "", func(c *click) { m.extend(&c.in[c.onSale]) })
	if !s.from.in[0].lost {
		s.try("roll", "", func(c *click) { c.onSale = 1 })
	}
}

func (m answerRules) violation(c click) string {
	switch first, second := c.in[0].hasUnit(), c.in[1].hasUnit(); {
	case first && second:
		return "one click holds two units"
	case c.heard == heardRefusal && (first || second):
		return "a winner was refused"
	}
	untilRest(&c, func() {
		c.in[0].consume()
		c.in[1].consume()
		if v := &c.in[c.onSale]; !v.drained {
			v.rebuild()
		}
		if c.heard <= heardQueued {
			m.ask(&c, c.onSale)
		}
	})
	if c.heard <= heardQueued {
		return "the app never gets a final answer"
	}
	return ""
}
