package daemon

import (
	"github.com/seckill/reconciler/internal/observe"
	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/rocketmq"
	"github.com/seckill/reconciler/reservation"
)

// startCounters exports the counters that alerts watch at 0. Prometheus sees no
// increase in a series that is born with its first burst.
func (d *Daemon) startCounters() {
	for row, verbs := range map[int][]reservation.Verb{
		12: {reservation.VerbResend, reservation.VerbRelease, reservation.VerbWait},
		14: {reservation.VerbRelease},
	} {
		for _, verb := range verbs {
			d.metrics.Decided(pass.RowName(row), string(verb), 0)
		}
	}
	d.metrics.ExpectEvidence(observe.SourceRedis, causeError)
	d.metrics.ExpectEvidence(observe.SourcePostgres, causeError)
	d.metrics.ExpectEvidence(observe.SourceRocketMQ, rocketmq.UnknownCauses()...)
}
