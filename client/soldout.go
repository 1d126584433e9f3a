package client

import (
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// Limits of the local sold-out marker (spec §5). It holds for at most
// TTL·(1+markerSpread), and for one re-check more, together at most half a
// second.
const (
	defaultMarkerTTL = 300 * time.Millisecond
	maxMarkerTTL     = 300 * time.Millisecond
	markerSpread     = 1.0 / 3 // so that gateways do not ask all at once
	markerRecheck    = 100 * time.Millisecond
)

// marker is a gateway's own belief that a scope is sold out. It saves Redis the
// requests of a crowd, and is never the truth: only a fresh SOLD_OUT renews it.
type marker struct {
	// until is when it ages, in ns since the gateway's start; 0: not set. The
	// lowest bit says that a request re-checks it.
	until atomic.Int64
	since atomic.Int64  // when it was set first, re-checks that confirmed it aside
	epoch atomic.Uint64 // counts notices of units that came free
}

// verdict is what the marker means for a request.
type verdict int

const (
	ask      verdict = iota // no marker: ask Redis
	recheck                 // the marker has aged: this request asks for all
	rejected                // sold out, as far as is known here
)

// look says what a request is to do. When the marker has aged, one request
// re-checks it, and the others go on believing it for a moment. If Redis has not
// confirmed it by then, it is over.
func (m *marker) look(now time.Duration) verdict {
	until := m.until.Load()
	switch {
	case !stands(until, now):
		return ask
	case int64(now) >= until && until&1 == 0 && m.until.CompareAndSwap(until, until|1):
		return recheck
	default:
		return rejected
	}
}

func stands(until int64, now time.Duration) bool {
	return until != 0 && int64(now) < until+int64(markerRecheck)
}

// standing says whether the marker may turn a request away.
func (m *marker) standing(now time.Duration) bool { return stands(m.until.Load(), now) }

// set starts the marker, or renews it, unless units came free since epoch.
func (m *marker) set(now, ttl time.Duration, epoch uint64) {
	if m.epoch.Load() != epoch {
		return
	}
	spread := 1 + markerSpread*(2*rand.Float64()-1) //nolint:gosec // a spread, not a secret
	if !m.standing(now) {
		m.since.Store(int64(now))
	}
	m.until.Store((int64(now) + int64(float64(ttl)*spread)) &^ 1)
}

// clear ends the marker and says how long it stood; 0: it did not.
func (m *marker) clear(now time.Duration) time.Duration {
	if !stands(m.until.Swap(0), now) {
		return 0
	}
	return now - time.Duration(m.since.Load())
}

// heard is told of a notice on a scope's channel (spec §5).
func (g *Gateway) heard(s *scopeState, payload string) {
	switch payload {
	case reservation.NoticeAvailable:
		s.marker.epoch.Add(1)
		g.proveWrong(s, "notice")
	case reservation.NoticeSoldOut:
		s.marker.set(g.now(), g.o.SoldOutTTL, s.marker.epoch.Load())
	}
}

// proveWrong ends a marker that stood although units had come free.
func (g *Gateway) proveWrong(s *scopeState, by string) {
	if stood := s.marker.clear(g.now()); stood > 0 {
		g.metrics.falseSoldOut.Inc()
		g.metrics.invalidation.WithLabelValues(by).Observe(stood.Seconds())
	}
}

// believe keeps the local marker in step with what Redis replied.
func (g *Gateway) believe(t *try, r lua.ReserveReply) {
	if g.notices == nil || r.Replay { // what was kept of an earlier call is old
		return
	}
	switch {
	case r.Code == lua.ReserveSoldOut:
		t.scope.marker.set(g.now(), g.o.SoldOutTTL, t.epoch)
	case r.Code == lua.ReserveAccepted && r.Remaining == 0:
		t.scope.marker.set(g.now(), g.o.SoldOutTTL, t.epoch)
		g.notices.publish(t.answer.Scope, reservation.NoticeSoldOut)
	case r.Code == lua.ReserveAccepted && t.look == recheck:
		g.proveWrong(t.scope, "recheck")
	}
}
