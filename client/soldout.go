package client

import (
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// A local sold-out marker lasts at most TTL·(1+markerSpread) plus one re-check: half a second.
const (
	defaultMarkerTTL = 300 * time.Millisecond
	maxMarkerTTL     = 300 * time.Millisecond
	markerSpread     = 1.0 / 3 // so that gateways do not ask all at once
	markerRecheck    = 100 * time.Millisecond
)

// marker remembers briefly that a scope is sold out, to keep the crowd off Redis. Only a fresh SOLD_OUT renews it.
type marker struct {
	// until is the expiry in ns since the gateway's start, or 0. The lowest bit is set during a re-check.
	until atomic.Int64
	since atomic.Int64  // when it was first set; renewals do not count
	epoch atomic.Uint64 // counts notices of units that came free
}

// verdict is what the marker means for a request.
type verdict int

const (
	ask      verdict = iota // no marker: ask Redis
	recheck                 // the marker has expired: this request asks Redis on behalf of all
	rejected                // sold out, as far as is known here
)

// look decides about a request. When the marker expires, one request re-checks it in Redis. The others are still
// rejected for markerRecheck.
func (m *marker) look(now time.Duration) verdict {
	until := m.until.Load()
	switch {
	case !activeAt(until, now):
		return ask
	case int64(now) >= until && until&1 == 0 && m.until.CompareAndSwap(until, until|1):
		return recheck
	default:
		return rejected
	}
}

func activeAt(until int64, now time.Duration) bool {
	return until != 0 && int64(now) < until+int64(markerRecheck)
}

// active reports whether the marker may turn a request away.
func (m *marker) active(now time.Duration) bool { return activeAt(m.until.Load(), now) }

// set starts the marker, or renews it, unless units came free since epoch.
func (m *marker) set(now, ttl time.Duration, epoch uint64) {
	if m.epoch.Load() != epoch {
		return
	}
	spread := 1 + markerSpread*(2*rand.Float64()-1) //nolint:gosec // a spread, not a secret
	if !m.active(now) {
		m.since.Store(int64(now))
	}
	m.until.Store((int64(now) + int64(float64(ttl)*spread)) &^ 1)
}

// clear ends the marker and returns how long it was active, or 0.
func (m *marker) clear(now time.Duration) time.Duration {
	if !activeAt(m.until.Swap(0), now) {
		return 0
	}
	return now - time.Duration(m.since.Load())
}

// onNotice handles a notice from a scope's channel.
func (g *Gateway) onNotice(s *scopeState, payload string) {
	switch payload {
	case reservation.NoticeAvailable:
		s.marker.epoch.Add(1)
		g.clearStaleMarker(s, "notice")
	case reservation.NoticeSoldOut:
		s.marker.set(g.now(), g.o.SoldOutTTL, s.marker.epoch.Load())
	}
}

// clearStaleMarker ends a marker because units are available again.
func (g *Gateway) clearStaleMarker(s *scopeState, by string) {
	if stood := s.marker.clear(g.now()); stood > 0 {
		g.metrics.falseSoldOut.Inc()
		g.metrics.invalidation.WithLabelValues(by).Observe(stood.Seconds())
	}
}

// updateMarker keeps the local marker in step with what Redis replied.
func (g *Gateway) updateMarker(t *try, r lua.ReserveReply) {
	if g.notices == nil || r.Replay { // a replay says nothing about the stock now
		return
	}
	switch {
	case r.Code == lua.ReserveSoldOut:
		t.scope.marker.set(g.now(), g.o.SoldOutTTL, t.epoch)
	case r.Code == lua.ReserveAccepted && r.Remaining == 0:
		t.scope.marker.set(g.now(), g.o.SoldOutTTL, t.epoch)
		g.notices.publish(t.answer.Scope, reservation.NoticeSoldOut)
	case r.Code == lua.ReserveAccepted && t.look == recheck:
		g.clearStaleMarker(t.scope, "recheck")
	}
}
