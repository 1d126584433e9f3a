package client

import "time"

const (
	// ordinaryGap is the mean time between requests to one node at the highest rate that bypasses the queues.
	ordinaryGap = time.Second / 80
	// fleetRound is how long a node needs for one purchase and its mark from each of about 150 gateways.
	fleetRound   = 20 * time.Millisecond
	maxBurst     = 32
	maxCalls     = 512
	maxPipelines = 16 // of one bucket
	// maxStalledCalls is the highest limit at which stalls of the process excuse slow replies. Redis works on during a
	// stall, so a pipeline of any size can seem quick.
	maxStalledCalls = 32
	// targetLoad separates quick replies from slow ones.
	targetLoad = 0.2
	// jitterReplies is how many slow replies in a row may still be jitter.
	jitterReplies = 8
	// roundTripMemory is about how long the round trip estimate takes to follow a network that has become slower.
	roundTripMemory = 400 * time.Millisecond
	// forgetAfter is how long an unused limit stays valid. The next crowd may come through more gateways.
	forgetAfter = 5 * time.Second
)

// callLimit is the adaptive limit on a gateway's calls in flight to one Redis node. A gateway does not know how many
// others share the node, so it steers by latency: the limit grows while replies are quick, and shrinks while they all
// are slow. Shrinking drains Redis's backlog, which keeps that backlog out of the round trip estimate.
//
// Times are counted from the gateway's start. TestAdmissionServesWhatRedisCan judges any change.
type callLimit struct {
	budget    time.Duration
	calls     float64
	latency   time.Duration // of the last pipeline
	roundTrip time.Duration // the lowest recent latency; 0 while unknown
	lastReply time.Duration
	lastUsed  time.Duration // when half of the limit was last in use
	paidUntil time.Duration // when the arrivals so far would have ended at the ordinary rate

	slowReplies int // pipelines in a row
	unjudged    int // their calls, until they prove to be jitter or backlog
}

func newCallLimit(budget time.Duration) callLimit {
	l := callLimit{budget: budget}
	l.reset()
	return l
}

// burst is how many calls a gateway may send at once without knowing the fleet's size.
func (l *callLimit) burst() int { return int(min(max(l.budget/fleetRound, 1), maxBurst)) }

// reset sets the initial limit, which leaves room for the marks of the first burst.
func (l *callLimit) reset() { l.calls = max(float64(l.burst())/2, 1) }

// arrive counts a request, and reports whether requests come at an ordinary rate.
func (l *callLimit) arrive(now time.Duration) (ordinary bool) {
	if now-l.lastUsed > forgetAfter {
		l.reset()
		l.lastUsed = now
	}
	credit := time.Duration(l.burst()) * ordinaryGap
	l.paidUntil = min(max(l.paidUntil, now)+ordinaryGap, now+2*credit)
	return l.paidUntil <= now+credit
}

// replied adapts the limit to the latency of a pipeline of calls. Within one round trip it at most doubles or halves.
func (l *callLimit) replied(now time.Duration, took timing, calls, inFlight int, rush bool) {
	l.measure(now, took, rush)
	used := float64(2*inFlight) >= l.calls
	if used {
		l.lastUsed = now
	}
	var change float64
	l.unjudged += calls
	l.slowReplies++
	switch {
	case l.load() <= targetLoad:
		if used {
			change = min(float64(l.unjudged), l.calls) * l.growth()
		}
		l.slowReplies = 0
	case l.latency >= l.budget || l.slowReplies > jitterReplies:
		change = float64(calls) * max(float64(l.roundTrip)/float64(l.latency)-1, -0.5)
	default:
		return // A backlog delays every reply. If a quick one follows, this was jitter, which fewer calls do not cure.
	}
	l.unjudged = 0
	l.calls = min(max(l.calls+change, 1), maxCalls)
}

// measure updates the latency and the round trip. A stalled call says nothing about the round trip.
func (l *callLimit) measure(now time.Duration, took timing, rush bool) {
	l.latency = max(took.wall, time.Microsecond)
	switch {
	case took.stalled() && l.calls <= maxStalledCalls:
		l.latency = max(took.running, time.Microsecond)
	case !took.stalled() && l.latency < l.budget:
		l.learnRoundTrip(now, rush)
	}
	l.latency = max(l.latency, l.roundTrip)
}

// growth is the limit's relative increase per round trip. Even if all of the latency is a fleet's backlog, one step
// takes only a third of the remaining budget. It slows as a backlog shows, because the winners' marks are still to come.
func (l *callLimit) growth() float64 {
	safe := min(float64(l.budget-l.latency)/float64(3*l.latency), 1)
	network := float64(l.roundTrip) / float64(l.latency)
	return safe * max(1-l.load()/targetLoad, network*network, 0.15)
}

// learnRoundTrip follows a lower latency at once, and a higher one gradually: the more slowly, the better this
// gateway's own calls or a rush explain it.
func (l *callLimit) learnRoundTrip(now time.Duration, rush bool) {
	slowdown := min(l.calls, 4)
	if rush {
		slowdown = 10
	}
	weight := min(float64(now-l.lastReply)/float64(roundTripMemory)/slowdown, 0.25)
	if l.roundTrip == 0 || l.latency < l.roundTrip {
		weight = 1
	}
	l.roundTrip += time.Duration(weight * float64(l.latency-l.roundTrip))
	l.lastReply = now
}

// load rates the last latency from 0, a bare round trip, to 1, a timeout.
func (l *callLimit) load() float64 {
	return float64(l.latency-l.roundTrip) / float64(l.budget-l.roundTrip)
}

// pipelines is how many pipelines of one bucket may be in flight. Few pipelines are large, and so cheap. A distant
// node gets more, so that one can leave every millisecond.
func (l *callLimit) pipelines() int { return min(2+int(l.roundTrip/time.Millisecond), maxPipelines) }
