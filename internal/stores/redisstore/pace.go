package redisstore

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

// Shares of a node's time. The pace rises by a step after a probe that met no queue, and falls by a factor after one
// that did, like TCP's congestion window.
const (
	lowestShare = 0.01 // so that recovery always progresses
	firstShare  = 0.08
	shareStep   = 0.004
	shareFactor = 0.6
)

const (
	probeInterval = 20 * time.Millisecond
	// A node counts as congested if two probes in a row wait this long. One may just have met a single slow command.
	toleratedWait = 700 * time.Microsecond
	// After this time without a probe, the share says nothing about the node any more.
	shareLifetime = 2 * time.Second
	// Enough for one probe to meet no queue, and few enough to follow a change of the network or of a clock.
	delaySamples = 250
)

// A pace is the share of one node's time that is left for work that yields. It follows how long commands wait in the
// node's queue, since purchases wait there too.
type pace struct {
	ceiling float64
	share   atomic.Pointer[float64]
	slowed  atomic.Pointer[time.Time] // when the share last fell

	turn chan struct{} // held by the round trip that goes next
	free time.Time     // when it may go; guarded by turn

	probing           sync.Mutex
	probed            time.Time
	oneWay, roundTrip recentDelays
	lastWait          time.Duration
}

func newPace(percent int) *pace {
	p := &pace{ceiling: float64(percent) / 100, turn: make(chan struct{}, 1)}
	p.setShare(firstShare)
	return p
}

func (p *pace) setShare(share float64) {
	p.share.Store(new(min(max(share, lowestShare), p.ceiling)))
}

func (p *pace) slowedLately() bool {
	at := p.slowed.Load()
	return at != nil && time.Since(*at) < shareLifetime
}

// allow takes the time for a round trip if it may go at once.
func (p *pace) allow(cost time.Duration) bool {
	select {
	case p.turn <- struct{}{}:
		defer func() { <-p.turn }()
	default:
		return false
	}
	if time.Now().Before(p.free) {
		return false
	}
	p.take(cost)
	return true
}

// await returns when a round trip may go, and at the latest when ctx ends. Round trips go in the order of their calls.
func (p *pace) await(ctx context.Context, cost time.Duration) {
	select {
	case p.turn <- struct{}{}:
		defer func() { <-p.turn }()
	case <-ctx.Done():
		return
	}
	select {
	case <-time.After(time.Until(p.free)):
	case <-ctx.Done():
		p.free = time.Now() // what goes early leaves no debt
	}
	p.take(cost)
}

// take delays the next round trip. It makes up for a late start, but never sends two at once to a congested node.
func (p *pace) take(cost time.Duration) {
	share, burst := *p.share.Load(), longestTrip
	if p.slowedLately() {
		burst /= 4
	}
	late := min(time.Since(p.free), time.Duration(float64(burst)/share))
	p.free = time.Now().Add(time.Duration(float64(cost)/share) - late)
}

// probe adapts the share, unless that was done a moment ago.
func (p *pace) probe(ctx context.Context, node *redis.Client) {
	if !p.probing.TryLock() { // nobody waits for another's probe
		return
	}
	defer p.probing.Unlock()
	age := time.Since(p.probed)
	if age < max(probeInterval, 8*p.roundTrip.least) { // far from the node, probes would take up the work's time
		return
	}
	if age > shareLifetime {
		p.setShare(firstShare)
	}
	p.probed = time.Now()
	wait, err := p.queueTime(ctx, node)
	if err != nil {
		return // the work's own commands will report it
	}
	// A network's jitter grows with its latency.
	if min(wait, p.lastWait) > max(toleratedWait, p.roundTrip.least/2) {
		p.setShare(*p.share.Load() * shareFactor)
		p.slowed.Store(new(time.Now()))
	} else {
		p.setShare(*p.share.Load() + shareStep)
	}
	p.lastWait = wait
}

// queueTime measures how long a command waits in the node's queue: by how much its one-way delay exceeds the recent
// minimum. Unlike a round trip, that leaves out the way back and this process's wait for a core. The offset between
// the two clocks cancels out.
func (p *pace) queueTime(ctx context.Context, node *redis.Client) (time.Duration, error) {
	sent := time.Now()
	ran, err := node.Time(ctx).Result()
	if err != nil {
		return 0, err
	}
	// A clock that jumps or drifts changes the one-way delay, but not the round trip.
	return min(p.oneWay.excess(ran.Sub(sent)), p.roundTrip.excess(time.Since(sent))), nil
}

// recentDelays are those of the latest probes. The least one met no queue.
type recentDelays struct {
	all   []time.Duration // oldest first
	least time.Duration
}

// excess adds a delay, and returns how much longer it is than the least.
func (r *recentDelays) excess(delay time.Duration) time.Duration {
	r.all = append(r.all[max(0, len(r.all)-delaySamples+1):], delay)
	r.least = slices.Min(r.all)
	return delay - r.least
}
