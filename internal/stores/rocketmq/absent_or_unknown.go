package rocketmq

import (
	"fmt"

	"github.com/seckill/reconciler/reservation"
)

// conclude returns the evidence for each query. Of several copies, the strongest counts. Anything not read
// completely is UNKNOWN.
func (p *pass) conclude() map[string]reservation.MessageEvidence {
	answer := make(map[string]reservation.MessageEvidence, len(p.queries))
	for i, q := range p.queries {
		e := p.concludeOne(i)
		if other, twice := answer[q.MessageID]; twice {
			e = e.Stronger(other)
		}
		answer[q.MessageID] = e
	}
	return answer
}

func (p *pass) concludeOne(i int) reservation.MessageEvidence {
	m := &p.messages[i]
	switch {
	case m.problem != nil:
		return m.problem.evidence()
	case p.overall != nil:
		return p.overall.evidence()
	case m.final:
		return m.found
	case m.probed != nil:
		return p.distrustPOP(p.concludeProbed(i))
	}
	if why := p.incomplete(i); why != nil {
		return why.evidence()
	}
	e := m.found
	if !m.any {
		e = reservation.MessageEvidence{State: reservation.MessageAbsent}
	}
	if e.State != reservation.MessagePending && e.State != reservation.MessageRetrying && p.leftDelayedUnread() {
		return problem{UnknownDelayedUnread, "a copy may be among the delayed messages, which were not read"}.evidence()
	}
	return p.distrustPOP(e)
}

// leftDelayedUnread reports whether a delayed message waits, and this pass did not read it.
func (p *pass) leftDelayedUnread() bool {
	if p.delayed || p.probing {
		return false
	}
	for _, b := range p.brokers {
		for queue, kept := range b.ranges[scheduleTopic] {
			if passed, _ := b.passed(queueKey{b.name, scheduleTopic, queue}); passed < kept.Max {
				return true
			}
		}
	}
	return false
}

// incomplete returns why the sweeps cannot answer the query, or nil.
func (p *pass) incomplete(i int) *problem {
	if p.sweeping != nil {
		return p.sweeping
	}
	for _, b := range p.brokers {
		if b.problem != nil {
			return b.problem
		}
		for topic, covered := range b.coverage {
			if topic == p.e.cfg.Topic && !p.messages[i].needsTopic() {
				continue
			}
			if startMS := p.startOf(i); startMS < covered.sinceMS {
				return &problem{covered.why, fmt.Sprintf("broker %s: %s is covered from %d on, needed from %d", b.name, topic, covered.sinceMS, startMS)}
			}
		}
	}
	return nil
}
