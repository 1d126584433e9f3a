package client

import (
	"container/list"
	"context"
	"slices"
	"time"
)

const (
	maxQueued   = 1 << 16 // requests of one bucket
	maxPipeline = 64      // larger ones are no cheaper per call
	// connectionLife is the shortest life that lua.ClientOptions gives a connection.
	connectionLife = 30 * time.Second
)

// waiter is a queued request.
type waiter struct {
	*try
	ctx     context.Context //nolint:containedctx // of the call that waits
	number  uint64          // in its bucket's order of arrival
	arrived time.Duration
	place   *list.Element // nil once it has left the queue
	done    chan struct{} // closed when it has an answer
}

// queue holds the requests of one bucket that wait for Redis. The admission's mutex guards it.
type queue struct {
	// Only Redis can answer a request with Retry. Those are listed apart, so that local answers need no search.
	fresh, retries list.List
	arrivals       uint64
	refusals       refusals

	node                *node // nil while nothing waits or is in flight
	calls, pipelines    int   // in flight
	silent              bool  // its last pipeline got no reply
	lastReply, lastShed time.Duration
}

func front(l *list.List) *waiter {
	if l.Len() == 0 {
		return nil
	}
	w, _ := l.Front().Value.(*waiter)
	return w
}

func (q *queue) len() int { return q.fresh.Len() + q.retries.Len() }

func (q *queue) listOf(w *waiter) *list.List {
	if w.answer.Request.Retry {
		return &q.retries
	}
	return &q.fresh
}

func (q *queue) add(ctx context.Context, t *try, now time.Duration) *waiter {
	q.arrivals++
	w := &waiter{try: t, ctx: ctx, number: q.arrivals, arrived: now, done: make(chan struct{})}
	w.place = q.listOf(w).PushBack(w)
	return w
}

func (q *queue) remove(w *waiter) {
	q.listOf(w).Remove(w.place)
	w.place = nil
}

// dismiss ends the wait of a request that was answered without being sent.
func (q *queue) dismiss(w *waiter) {
	q.remove(w)
	close(w.done)
}

// oldest returns the request that has waited longest, or nil.
func (q *queue) oldest() *waiter {
	fresh, retry := front(&q.fresh), front(&q.retries)
	if fresh == nil || retry != nil && retry.number < fresh.number {
		return retry
	}
	return fresh
}

// sharing reports whether requests without Retry wait for a shared refusal.
func (q *queue) sharing(now time.Duration) bool {
	if !q.refusals.active {
		return false
	}
	first := front(&q.fresh)
	return q.refusals.perWindow() > crowdSize || first != nil && now-first.arrived >= crowdWait
}

// room is how many calls the bucket's next pipeline may have. A bucket may use an equal share of the node's limit,
// even while another holds all of it: behind a proxy, that one may be waiting for a different server. Only on a loaded
// node does it wait for that bucket's connections, at most until their calls time out.
func (q *queue) room() int {
	n := q.node
	if q.pipelines >= n.limit.pipelines() || n.tooSlowToConnect() {
		return 0
	}
	limit := int(n.limit.calls)
	share := limit / len(n.queues)
	if len(n.queues) == 2 {
		share = max(share, 1) // rounding up for more buckets would defeat the limit
	}
	return min(max(limit-n.calls, share-q.calls), maxPipeline)
}

// moveTo puts the queue last in a node's order of service. With nil, it only leaves its node.
func (q *queue) moveTo(n *node) {
	if old := q.node; old != nil {
		old.queues = slices.DeleteFunc(old.queues, func(other *queue) bool { return other == q })
		old.calls -= q.calls
		old.pipelines -= q.pipelines
	}
	q.node = n
	if n != nil {
		n.queues = append(n.queues, q)
		n.calls += q.calls
		n.pipelines += q.pipelines
	}
}

// nodeKey gives the silent buckets of an address a limit of their own, so that they cannot hold up the others.
type nodeKey struct {
	address string
	silent  bool
}

// node is a Redis server. Its buckets share one limit, since even one call for each of 200 SKUs, from each gateway,
// would overload it.
type node struct {
	nodeKey
	limit            callLimit
	calls, pipelines int      // in flight
	peakPipelines    int      // an estimate of the open connections
	queues           []*queue // that are in use, in order of service
	lastReply        time.Duration
	lastPeak         time.Duration // when peakPipelines were last in flight
}

func (n *node) addPipeline(now time.Duration) {
	n.pipelines++
	if n.pipelines >= n.peakPipelines || now-n.lastPeak > connectionLife {
		n.peakPipelines = n.pipelines
		n.lastPeak = now
	}
}

// tooSlowToConnect reports whether another pipeline would need a new connection while the node is loaded. Its handshake
// waits in Redis twice before the calls do, all within one budget.
func (n *node) tooSlowToConnect() bool {
	return n.limit.loaded && n.pipelines >= max(n.peakPipelines, 2)
}
