package reselling

import (
	"context"
	"time"

	"github.com/seckill/reconciler/internal/worker"
)

// Sweep is one pass that neither rests nor waits.
func (r *Reseller) Sweep(ctx context.Context) Outcome { return r.sweep(ctx, nil).out }

// Age makes everything that the returner remembers older.
func (r *Reseller) Age(by time.Duration) {
	age(r.cancelledSince, by)
	for v, status := range r.mismatched {
		status.ActiveAt = status.ActiveAt.Add(-by)
		r.mismatched[v] = status
	}
	age(r.caughtUpAt, by)
	for _, s := range r.settled {
		age(s.readAt, by)
	}
	for v, st := range r.standing {
		st.since = st.since.Add(-by)
		r.standing[v] = st
	}
	for v, a := range r.agreed {
		a.since = a.since.Add(-by)
		r.agreed[v] = a
	}
	for v, w := range r.totals {
		w.at = w.at.Add(-by)
		r.totals[v] = w
	}
	r.restUntil = r.restUntil.Add(-by)
	r.slowAt = r.slowAt.Add(-by)

	for _, own := range r.isolated {
		own.Age(by)
	}
}

func age[K comparable](times map[K]time.Time, by time.Duration) {
	for k, t := range times {
		times[k] = t.Add(-by)
	}
}

// SetEffects replaces what runs the scripts, and keeps the memory.
func (r *Reseller) SetEffects(effects worker.Effects) { r.effects = effects }

// Isolated counts the SKUs that are out of the shared passes.
func (r *Reseller) Isolated() int { return len(r.isolated) }
