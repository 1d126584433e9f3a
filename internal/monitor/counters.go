package monitor

import (
	"context"

	"github.com/seckill/reconciler/internal/observe"
	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/rocketmq"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/reservation"
)

// Pager counts what the workers ask Redis.
type Pager struct {
	*redisstore.Store
	Metrics *observe.Metrics
}

// Pages is part of [pass.Pager].
func (p Pager) Pages(ctx context.Context, requests []pass.PageRequest) []pass.PageReply {
	replies := p.Store.Pages(ctx, requests)
	failed := 0
	for _, r := range replies {
		if r.Err != nil {
			failed++
		}
	}
	p.Metrics.Asked(observe.SourceRedis, len(replies), failures(failed))
	return replies
}

const causeError = "error"

func failures(n int) map[string]int {
	if n == 0 {
		return nil
	}
	return map[string]int{causeError: n}
}

// Scopes counts the scopes whose Redis node does not answer. No page of theirs is requested.
type Scopes struct {
	*stores.Scopes
	Metrics *observe.Metrics
}

// Due is part of [pass.Scopes].
func (s Scopes) Due(ctx context.Context, index reservation.Index) (pass.Workable, error) {
	w, err := s.Scopes.Due(ctx, index)
	s.Metrics.Asked(observe.SourceRedis, len(w.Unanswered), failures(len(w.Unanswered)))
	return w, err
}

// Claims counts what the workers ask PostgreSQL.
type Claims struct {
	stores.Claims
	Metrics *observe.Metrics
}

// Records is part of [compensator.ClaimStore]; it counts what the workers ask PostgreSQL.
func (c Claims) Records(ctx context.Context, ids []string) (map[string]reservation.Record, error) {
	records, err := c.Store.Records(ctx, ids)
	failed := 0
	if err != nil {
		failed = len(ids)
	}
	c.Metrics.Asked(observe.SourcePostgres, len(ids), failures(failed))
	return records, err
}

// Messages counts what the fencer asks RocketMQ.
type Messages struct {
	*rocketmq.Evidence
	Metrics *observe.Metrics
}

// Gather is part of [fencer.Messages].
func (m Messages) Gather(ctx context.Context, nowMS int64, queries []rocketmq.Query) map[string]reservation.MessageEvidence {
	gathered := m.Evidence.Gather(ctx, nowMS, queries)
	unknown := map[string]int{}
	for _, e := range gathered {
		if e.State == reservation.MessageUnknown {
			unknown[e.Cause]++
		}
	}
	m.Metrics.Asked(observe.SourceRocketMQ, len(gathered), unknown)
	return gathered
}

// StartCounters exports the counters that alerts watch, at 0. Prometheus sees no increase in a new series.
func (m *Monitor) StartCounters() {
	for row, verbs := range map[int][]reservation.Verb{
		12: {reservation.VerbResend, reservation.VerbRelease, reservation.VerbWait},
		14: {reservation.VerbRelease},
	} {
		for _, verb := range verbs {
			m.metrics.Decided(pass.RowName(row), string(verb), 0)
		}
	}
	m.metrics.ExpectEvidence(observe.SourceRedis, causeError)
	m.metrics.ExpectEvidence(observe.SourcePostgres, causeError)
	m.metrics.ExpectEvidence(observe.SourceRocketMQ, rocketmq.UnknownCauses()...)
}

// Decided exports the decisions of a pass.
func (m *Monitor) Decided(tally *pass.Tally) {
	for decision, n := range tally.Decisions {
		m.metrics.Decided(pass.RowName(decision.Row), string(decision.Verb), n)
	}
}
