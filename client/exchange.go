package client

import (
	"context"
	"sync"
	"time"
)

const (
	// worstCaseBudgets covers two attempts, and reading the reservation of a replay.
	worstCaseBudgets = reserveAttempts + 1
	// stallBudgets is the most that stalls of the process may add to one call.
	stallBudgets = 8
)

// exchange times the calls to Redis for one group of requests, on the [processClock].
//
// A call's budget starts when it is written. Dial and handshake take several round trips, and would leave a distant
// node no time to reply. They count toward the exchange's limit instead.
type exchange struct {
	clock      *processClock
	budget     time.Duration
	began, end time.Duration
	slowest    timing
}

// timing is how long a call took. After a stall of the process, Redis's latency is anywhere between the two times.
type timing struct{ running, wall time.Duration }

func (t *timing) stalled() bool { return t.wall-t.running > time.Millisecond }

func (t *timing) raiseTo(other timing) {
	t.running = max(t.running, other.running)
	t.wall = max(t.wall, other.wall)
}

// newExchange starts an exchange that lasts at most limit. The caller must close it.
func (g *Gateway) newExchange(limit time.Duration) *exchange {
	g.clock.acquire()
	now := g.clock.now()
	return &exchange{clock: g.clock, budget: g.o.Budget, began: now, end: now + min(limit, worstCaseBudgets*g.o.Budget)}
}

func (e *exchange) close() { e.clock.release() }

// writeBy is when a call stops waiting for a connection.
func (e *exchange) writeBy() time.Duration { return min(e.began+reserveAttempts*e.budget, e.end) }

// socketContext sets the sockets' deadline, which is in wall time and so must allow for stalls.
func (e *exchange) socketContext(ctx context.Context) (context.Context, context.CancelFunc) {
	left := e.began + worstCaseBudgets*e.budget - e.clock.now()
	if e.clock.stalling() {
		left += stallBudgets * e.budget
	}
	return context.WithTimeout(ctx, left)
}

// call times run, which must return when expired is closed. The socket's deadline is later than that, because it closes
// the connection, and reconnecting adds load just when Redis is slow.
func (e *exchange) call(ctx context.Context, run func(ctx context.Context, expired <-chan struct{}, writing func())) {
	ctx, cancel := e.socketContext(ctx)
	defer cancel()
	t := &callTimer{exchange: e, start: e.clock.now(), wallStart: time.Now(), deadline: e.writeBy(), expired: make(chan struct{})}
	t.check()
	run(ctx, t.expired, t.writing)
	e.slowest.raiseTo(t.stop())
	if ctx.Err() != nil {
		e.slowest.raiseTo(timing{e.budget, e.budget})
	}
}

// callTimer closes expired at the deadline of one call.
type callTimer struct {
	*exchange
	expired chan struct{}

	mu               sync.Mutex
	start, deadline  time.Duration
	wallStart        time.Time
	written, stopped bool
	timer            *time.Timer
}

func (t *callTimer) writing() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.written {
		t.written = true
		t.start = t.clock.now()
		t.wallStart = time.Now()
		t.deadline = min(t.start+t.budget, t.end)
	}
}

func (t *callTimer) check() {
	t.mu.Lock()
	defer t.mu.Unlock()
	left := t.deadline - t.clock.now()
	if left <= 0 || t.stopped {
		close(t.expired)
		return
	}
	t.timer = time.AfterFunc(min(left, t.budget), t.check) // writing may bring the deadline forward
}

func (t *callTimer) stop() timing {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stopped = true
	if t.timer != nil {
		t.timer.Stop()
	}
	return timing{t.clock.now() - t.start, time.Since(t.wallStart)}
}
