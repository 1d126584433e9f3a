package client

import "time"

const (
	// ordinaryGap is the mean time between requests to one node at the highest rate that bypasses the queues.
	ordinaryGap = time.Second / 80
	// fleetRound is how long a node needs for one purchase from each of about 150 gateways, with its mark and the
	// new connections that both need at the start of a sale.
	fleetRound = 20 * time.Millisecond
	maxBurst   = 32
	maxCalls   = 1024
	// targetShare is the part of the budget, less the network's round trip, that a call should spend waiting in Redis.
	targetShare = 0.25
	// relearnAfter is how long replies may stay slow despite a falling limit. Then the network has become slower.
	relearnAfter = 500 * time.Millisecond
	// forgetAfter is how long an unused limit stays valid. The next crowd may come through more gateways.
	forgetAfter = 5 * time.Second
)

// callLimit is the adaptive limit on a gateway's calls in flight to one Redis node. A gateway does not know how many
// others share the node, so it steers by latency. Times are counted from the gateway's start.
type callLimit struct {
	budget    time.Duration
	calls     float64
	loaded    bool          // the last reply waited in Redis for over half of the target
	roundTrip time.Duration // the lowest latency seen; 0 while unknown
	lastQuick time.Duration // when a reply last met the target
	lastSure  time.Duration // when a reply was last close to roundTrip, or a crowd explained why not
	lastUsed  time.Duration // when half of the limit was last in use
	paidUntil time.Duration // when the arrivals so far would have ended at the ordinary rate
}

func newCallLimit(budget time.Duration) callLimit {
	l := callLimit{budget: budget}
	l.calls = float64(l.burst())
	return l
}

// burst is the initial limit.
func (l *callLimit) burst() int { return int(min(max(l.budget/fleetRound, 1), maxBurst)) }

// arrive counts a request, and reports whether requests come at an ordinary rate.
func (l *callLimit) arrive(now time.Duration) (ordinary bool) {
	if now-l.lastUsed > forgetAfter {
		l.calls = float64(l.burst())
		l.lastUsed = now
	}
	if l.paidUntil < now-relearnAfter { // idle time is no evidence of a slow network
		l.lastQuick = now
		l.lastSure = now
		l.loaded = false
	}
	credit := time.Duration(l.burst()) * ordinaryGap
	l.paidUntil = min(max(l.paidUntil, now)+ordinaryGap, now+2*credit)
	ordinary = l.paidUntil <= now+credit
	if !ordinary { // a crowd that is spread over many buckets shows in no single queue
		l.lastSure = now
	}
	return ordinary
}

// replied adapts the limit to the latency of a pipeline of calls. demand counts the calls in flight and waiting.
// Within one round trip the limit at most doubles or halves.
func (l *callLimit) replied(now, took time.Duration, calls, demand int) {
	l.learnRoundTrip(now, took, demand)
	target := float64(l.roundTrip) + targetShare*float64(l.budget-l.roundTrip)
	headroom := 1 - float64(took)/target
	l.loaded = took < l.budget && float64(took) > (target+float64(l.roundTrip))/2
	used := float64(2*demand) >= l.calls
	if used {
		l.lastUsed = now
	}
	var step float64
	switch {
	case headroom >= 0:
		l.lastQuick = now
		if used { // Growth slows near the target, because the winners' marks are still to come.
			step = headroom * (target - float64(took)) / (target - float64(l.roundTrip))
		}
	case took >= l.budget || now-l.lastQuick > l.budget:
		// A backlog in Redis delays every reply. Slow ones among quick ones are jitter, which fewer calls do not cure.
		step = max(headroom, -0.5)
	}
	l.calls = min(max(l.calls+float64(calls)*step, 1), maxCalls)
}

// learnRoundTrip separates the network's latency from the wait in Redis.
func (l *callLimit) learnRoundTrip(now, took time.Duration, demand int) {
	crowd := demand > 2*l.burst()
	if crowd || !l.loaded {
		l.lastSure = now
	}
	first := l.roundTrip == 0 && !crowd // in a crowd, even the first reply has waited in Redis
	slowerNetwork := now-l.lastQuick > relearnAfter || now-l.lastSure > forgetAfter
	if took < l.budget && (first || took < l.roundTrip || slowerNetwork) {
		l.roundTrip = took
	}
}

// pipelines is how many pipelines of one bucket may be in flight. Few pipelines are large, and so cheap. A distant
// node gets more, so that one can leave four times per millisecond.
func (l *callLimit) pipelines() int { return max(2, int(4*l.roundTrip/time.Millisecond)) }
