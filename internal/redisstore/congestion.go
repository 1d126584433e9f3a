package redisstore

import (
	"slices"
	"time"
)

// Shares of a node's time. The share rises slowly while probes meet no congestion, and falls quickly when they do.
const (
	lowestShare  = 0.015 // the most at which a nearly full core still meets the target for the purchases' P99
	firstShare   = 0.08
	shareStep    = 0.002
	shareFall    = 0.6
	steepestFall = 0.25
)

const (
	// toleratedWait is how much the daemon may add to the delay that the node and the network have without it.
	toleratedWait = time.Millisecond
	// A probe that waits no longer than this has met an empty queue.
	emptyQueueWait = 500 * time.Microsecond
	// Jitter and stalls let some probes through in less than this time. A backlog lets none.
	backlogWait = 5 * time.Millisecond
	// A pause first lets the daemon's queue drain, and then takes its samples.
	longestDrain    = 250 * time.Millisecond
	longestSampling = 250 * time.Millisecond
	pauseSamples    = 30
	// A baseline lasts this many times as long as its pause, so that pauses take about a tenth of the time. But a
	// change of the network is followed within two seconds, unless it passes for a backlog: see [pause.metBacklog].
	baselineLifetimes = 9
	longestBaseline   = 1750 * time.Millisecond
)

// congestion finds the share of a node's time that the daemon can use without delaying others.
//
// A probe's delay alone does not show who causes it: jitter, stalls and another application's slow commands look like
// a queue. So the daemon pauses to measure a baseline, and yields only for delay above that.
//
// A probe is a TIME command between round trips, and its wait is its delay beyond the recent minimum. Suppose two in a
// row wait 4 ms. The daemon pauses, and finds that probes still wait 2 ms: the baseline. For the next one or two
// seconds, the share falls while probes wait over 3 ms, and rises while they wait about as long as in the pause.
//
// Delay that comes in spells, as on a host whose cores are full, can still lower the share: a pause in a calm spell
// finds a low baseline, and the next spell passes for congestion.
type congestion struct {
	share, ceiling float64
	slowedAt       time.Time // when the share last fell
	lastWait       time.Duration
	latency        time.Duration // the network's round trip

	baseline      time.Duration // the second longest wait in the last pause
	typicalWait   time.Duration // the median wait in the last pause
	baselineUntil time.Time
	pause         *pause // nil while the daemon works
}

// A pause is a measurement of the delay without the daemon's work.
type pause struct {
	began   time.Time
	drained time.Time     // zero until the daemon's queue has drained
	suspect time.Duration // the delay that led to the pause
	// emptyWait is the longest wait that shows an empty queue. With jitter, hardly any probe waits less than emptyQueueWait.
	emptyWait  time.Duration
	drainWaits []time.Duration // before the samples began
	waits      []time.Duration
	ownWork    time.Duration // what the daemon has sent nevertheless
}

func newCongestion(ceiling float64) congestion {
	return congestion{share: min(firstShare, ceiling), ceiling: ceiling}
}

// paused reports whether work should wait for a measurement. That ends in time even if the probes fail.
func (c *congestion) paused() bool {
	return c.pause != nil && time.Since(c.pause.began) < longestDrain+longestSampling
}

// tolerance is for delay above the baseline. A network's jitter grows with its latency.
func (c *congestion) tolerance() time.Duration { return max(toleratedWait, c.latency/2) }

// unexplained reports whether a wait calls for a new baseline, if it lasts.
func (c *congestion) unexplained(wait time.Duration) bool {
	return wait > c.tolerance() && time.Now().After(c.baselineUntil)
}

// usualInterval is the time between probes. Far from the node, they would otherwise take up the work's time.
func (c *congestion) usualInterval() time.Duration { return max(probeInterval, 8*c.latency) }

// interval is the time until the next probe. A short delay is checked again soon, before a queue can grow. A long one
// may be a stall, whose backlog needs time to drain.
func (c *congestion) interval() time.Duration {
	mayGrowFast := c.share > firstShare && c.lastWait > c.baseline+c.tolerance()

	switch {
	case c.paused():
		return pauseProbeInterval
	case c.unexplained(c.lastWait), mayGrowFast:
		return min(c.lastWait, c.usualInterval())
	default:
		return c.usualInterval()
	}
}

// step is how much the share rises with a probe. Rare probes raise it more.
func (c *congestion) step() float64 {
	if c.usualInterval() > 2*probeInterval {
		return 3 * shareStep
	}

	return shareStep
}

// observe takes note of how long a probe has waited. latency is the network's round trip.
func (c *congestion) observe(wait, latency time.Duration) {
	c.latency = latency

	if c.pause != nil {
		if complete := c.pause.add(wait); complete {
			c.endPause()
		}

		return
	}

	// A single probe may have met a stall or a slow command, so a delay counts only if the next one meets it too.
	lasting := min(wait, c.lastWait)
	c.lastWait = wait

	if c.unexplained(lasting) {
		c.pause = &pause{began: time.Now(), suspect: lasting, emptyWait: max(emptyQueueWait, c.typicalWait/2)}
		return
	}

	c.adapt(lasting, shareFall)
}

func (c *congestion) endPause() {
	ended := c.pause
	c.pause = nil
	c.lastWait = 0

	slices.Sort(ended.waits)
	typicalWait := ended.waits[len(ended.waits)/2]
	baseline := ended.waits[max(len(ended.waits)-2, 0)] // The longest wait may have been a single stall.

	// Neither a backlog nor the daemon's other work may raise the baseline, or the daemon would add to them.
	if ended.metBacklog() || ended.disturbed() {
		typicalWait = min(typicalWait, c.typicalWait)
		baseline = min(baseline, c.baseline)
	}

	c.typicalWait = typicalWait
	c.baseline = baseline

	lifetime := min(baselineLifetimes*time.Since(ended.began), longestBaseline)
	c.baselineUntil = time.Now().Add(lifetime)

	c.adapt(ended.suspect, steepestFall)
}

func (c *congestion) adapt(wait time.Duration, fall float64) {
	tolerated := c.baseline + c.tolerance()
	if wait <= tolerated {
		if wait <= c.typicalWait+c.tolerance() { // A longer wait may be the beginning of a queue.
			c.share = min(c.share+c.step(), c.ceiling)
		}

		return
	}

	if wait > 2*tolerated { // The queue grows fast, as when a rush begins.
		fall = steepestFall
	}

	c.share = max(c.share*fall, lowestShare)
	c.slowedAt = time.Now()
}

// metBacklog reports whether the samples began before the queue had drained, as on a nearly full core. A much longer
// route looks the same, until [recentDelays] have forgotten the old one.
func (p *pause) metBacklog() bool {
	return slices.Min(p.drainWaits) > max(backlogWait, p.emptyWait)
}

// disturbed reports whether work that does not pause has taken more than the lowest share.
func (p *pause) disturbed() bool {
	const underWay = 2 * longestTrip

	return timeFor(p.ownWork-underWay, lowestShare) > time.Since(p.began)
}

// add takes note of a probe's wait, and reports whether the measurement is complete. Samples begin once the queue has
// been empty. Otherwise the daemon's own queue would pass for the baseline, and raise it with every pause.
func (p *pause) add(wait time.Duration) bool {
	if p.drained.IsZero() {
		p.drainWaits = append(p.drainWaits, wait)

		if wait <= p.emptyWait || time.Since(p.began) >= longestDrain {
			p.drained = time.Now()
		}

		return false
	}

	p.waits = append(p.waits, wait)

	return len(p.waits) == pauseSamples || time.Since(p.drained) >= longestSampling
}
