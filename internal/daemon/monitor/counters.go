package monitor

import (
	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/stores/rocketmq"
	"github.com/seckill/reconciler/internal/telemetry"
	"github.com/seckill/reconciler/reservation"
)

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
	m.metrics.ExpectEvidence(telemetry.SourceRedis, stores.FailedRead)
	m.metrics.ExpectEvidence(telemetry.SourcePostgres, stores.FailedRead)
	m.metrics.ExpectEvidence(telemetry.SourceRocketMQ, rocketmq.UnknownCauses()...)
}

// Decided exports the decisions of a pass.
func (m *Monitor) Decided(tally *pass.Tally) {
	for decision, n := range tally.Decisions {
		m.metrics.Decided(pass.RowName(decision.Row), string(decision.Verb), n)
	}
}
