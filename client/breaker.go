package client

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seckill/reconciler/lua"
)

// breaker stops all buckets of a SKU after a failure that more requests cannot cure. After the cool-down it lets
// one probe through at a time. Probes go to the bucket that failed, since the others may be on healthy servers.
// If that bucket gets no buyer for another cool-down, any may probe, or the others would stay stopped permanently.
type breaker struct {
	open atomic.Bool // read by every request; the rest only while it is open

	mu      sync.Mutex
	kind    string
	bucket  int64 // that failed
	since   time.Time
	until   time.Time // then a request is let through
	anyFrom time.Time // then it may be for any bucket
	probing bool
}

// admit reports whether a request may go to Redis, and whether as a probe. If it may not, kind names the failure.
func (b *breaker) admit(now time.Time, bucket int64) (admitted, probe bool, kind string) {
	if !b.open.Load() {
		return true, false, ""
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case !b.open.Load():
		return true, false, ""
	case b.probing || now.Before(b.until) || bucket != b.bucket && now.Before(b.anyFrom):
		return false, false, b.kind
	default:
		b.probing = true
		return true, true, ""
	}
}

// trip opens the breaker and reports whether it was closed.
func (b *breaker) trip(now time.Time, kind string, bucket int64, cooldown time.Duration, probe bool) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	first := !b.open.Swap(true)
	if first {
		b.since = now
	}
	if first || probe {
		b.kind, b.bucket = kind, bucket
		b.coolDown(now, cooldown)
	}
	if probe {
		b.probing = false
	}
	return first
}

// answered closes the breaker if the probe's reply proves recovery. Otherwise the next request probes again.
func (b *breaker) answered(r lua.ReserveReply) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.probing = false
	if provesRecovery(b.kind, r) {
		b.open.Store(false)
	}
}

// failed notes a probe without a reply; the next one waits for the cool-down.
func (b *breaker) failed(now time.Time, cooldown time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.probing = false
	b.coolDown(now, cooldown)
}

func (b *breaker) coolDown(now time.Time, cooldown time.Duration) {
	b.until = now.Add(cooldown)
	b.anyFrom = b.until.Add(cooldown)
}

// provesRecovery reports whether a reply shows that the failure is over. A replay never does. After wrong data or a failed
// script, neither does a refusal of the user or the ids, because it never reached the stock. A bucket that is not
// selling counts as recovered, so that it does not block the others.
func provesRecovery(kind string, r lua.ReserveReply) bool {
	if r.Replay {
		return false
	}
	if kind != KindInvariant && kind != lua.KindName(lua.ErrScriptFailed) {
		return true
	}
	switch r.Code {
	case lua.ReserveUserAlreadyReserved, lua.ReserveRequestIDConflict, lua.ReserveReservationIDConflict, lua.ReserveBadArgument:
		return false
	default:
		return true
	}
}

// tripping are the failures that stop a SKU. Those on the second line get one more attempt first, since a failover
// ends by itself. Timeouts and lost connections stop nothing.
var tripping = []error{
	lua.ErrScriptFailed, lua.ErrCrossSlot, lua.ErrOutOfMemory, lua.ErrNoPermission, lua.ErrRefused, lua.ErrStandaloneClient,
	lua.ErrNotEnoughReplicas, lua.ErrPersistence, lua.ErrLoading, lua.ErrBusy, lua.ErrReadOnly, lua.ErrNoScript,
}

func trips(err error) bool {
	return slices.ContainsFunc(tripping, func(kind error) bool { return errors.Is(err, kind) })
}

// Stop is a SKU that is stopped.
type Stop struct {
	ActivityID string
	SKUID      string
	Version    int64
	Kind       string // of the failure that stopped it
	Since      time.Time
}

// Stopped lists the stopped SKUs that had a request in the last ten minutes. Each deserves an alert.
func (g *Gateway) Stopped() []Stop {
	var stopped []Stop
	for _, s := range g.states() {
		if !s.breaker.open.Load() {
			continue
		}
		s.breaker.mu.Lock()
		stopped = append(stopped, Stop{s.sale.ActivityID, s.sale.SKUID, s.sale.Version, s.breaker.kind, s.breaker.since})
		s.breaker.mu.Unlock()
	}
	return stopped
}
