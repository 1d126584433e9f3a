package client

import (
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"github.com/seckill/reconciler/lua"
)

// breaker stops one SKU after a failure that more requests cannot mend. After a
// while it lets one request through at a time, to the bucket that failed: the
// others may lie on servers that are well. The first one that proves it closes it.
type breaker struct {
	open atomic.Bool // read by every request; the rest only while it is open

	mu      sync.Mutex
	kind    string
	bucket  int64 // that failed
	since   time.Time
	until   time.Time // then a request is let through
	probing bool
}

// admit says whether a request to the bucket may go to Redis, and whether it is
// the probe of an open breaker; kind is why not.
func (b *breaker) admit(now time.Time, bucket int64) (admitted, probe bool, kind string) {
	if !b.open.Load() {
		return true, false, ""
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case !b.open.Load():
		return true, false, ""
	case b.probing || bucket != b.bucket || now.Before(b.until):
		return false, false, b.kind
	default:
		b.probing = true
		return true, true, ""
	}
}

// trip opens the breaker, or keeps it open; true when it was closed.
func (b *breaker) trip(now time.Time, kind string, bucket int64, cooldown time.Duration, probe bool) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	first := !b.open.Swap(true)
	if first {
		b.since = now
	}
	if first || probe {
		b.kind, b.bucket, b.until = kind, bucket, now.Add(cooldown)
	}
	if probe {
		b.probing = false
	}
	return first
}

// answered notes the reply to a probe: it closes the breaker, or the next request
// is a probe.
func (b *breaker) answered(r lua.ReserveReply) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.probing = false
	if proves(b.kind, r) {
		b.open.Store(false)
	}
}

// failed notes a probe without a reply; the next one waits for the cool-down.
func (b *breaker) failed(now time.Time, cooldown time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.probing, b.until = false, now.Add(cooldown)
}

// proves says whether a reply shows that a failure is over. What was kept of an
// earlier call never does. Where the data are wrong, or the script dies among its
// writes, an answer about the user or the ids does not either: it never came as far as
// the stock. That the bucket sells nothing does: it keeps the others waiting for nothing.
func proves(kind string, r lua.ReserveReply) bool {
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

// tripping are the failures that stop a SKU (spec §5). Those of the last line
// are asked once more first: a failover passes. A script that dies half way has
// written a reservation, perhaps without taking its unit.
var tripping = []error{
	lua.ErrScriptFailed, lua.ErrCrossSlot, lua.ErrOutOfMemory, lua.ErrNoPermission, lua.ErrRefused,
	lua.ErrNotEnoughReplicas, lua.ErrPersistence, lua.ErrLoading, lua.ErrBusy, lua.ErrReadOnly,
}

func trips(err error) bool {
	for _, kind := range tripping {
		if errors.Is(err, kind) {
			return true
		}
	}
	return false
}

// Stop is a SKU that is stopped.
type Stop struct {
	ActivityID string
	SKUID      string
	Version    int64
	Kind       string // of the failure that stopped it
	Since      time.Time
}

// Stopped lists the SKUs that are stopped now: an alert is due for each. One that
// nobody has asked for in ten minutes is not among them.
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
