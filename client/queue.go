package client

import (
	"slices"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	maxQueued   = 1 << 16 // requests of one bucket
	maxPipeline = 256     // the script runner splits larger ones
)

// queue holds the requests of one bucket that wait for Redis. The admission's mutex guards it.
type queue struct {
	scope *scopeState
	// Requests are listed by what may answer them, so that no answer needs a search.
	fresh         waitList // the sold-out hint, a shared refusal or the script
	retries       waitList // the retry check or the script
	refused       waitList // the same, but they have had a local SOLD_OUT, so the script is preferred
	checked       waitList // only the script
	arrivals      uint64
	refusals      refusals
	checkInFlight bool
	lastCheck     time.Duration // when it was sent
	nextSample    time.Duration // see samplePause
	soldOut       bool          // according to its last pipeline
	timer         *time.Timer
	wakeAt        time.Duration // when the timer fires, or 0

	node             *node // nil while nothing waits or is in flight
	calls, pipelines int   // in flight
	silent           bool  // its last pipeline got no reply
	silentSince      time.Duration
	lastReply        time.Duration
}

func (q *queue) len() int { return q.fresh.len + q.retries.len + q.refused.len + q.checked.len }

func (q *queue) push(list *waitList, w *waiter) {
	list.push(w)
	w.list = list
	q.node.queued++
}

func (q *queue) remove(w *waiter) {
	w.list.remove(w)
	w.list = nil
	q.node.queued--
}

func (q *queue) addInFlight(pipelines, calls int) {
	q.pipelines += pipelines
	q.calls += calls
	q.node.pipelines += pipelines
	q.node.calls += calls
}

// oldest returns the request that has waited longest, or nil.
func (q *queue) oldest() *waiter {
	return older(older(q.fresh.front, q.retries.front), older(q.refused.front, q.checked.front))
}

// sharing reports whether first attempts wait for a shared refusal.
func (q *queue) sharing(now time.Duration) bool {
	if !q.refusals.active {
		return false
	}
	first := q.fresh.front
	return q.refusals.perWindow() > crowdSize || first != nil && now-first.arrived >= crowdWait
}

// awaitsRecheck reports whether first attempts wait for a script that is in flight or boarding. One SOLD_OUT
// answers them all. If each ran its own, late rechecks of many buckets would keep the node overloaded.
func (q *queue) awaitsRecheck(boarding int) bool {
	scripts := q.pipelines + boarding
	if q.checkInFlight {
		scripts--
	}
	return q.soldOut && scripts > 0
}

// room is how many calls the bucket's next pipeline may have. A bucket may use an equal share of the node's limit,
// even while another holds all of it: behind a proxy, that one may be waiting for a different server.
func (q *queue) room() int {
	n := q.node
	hasOwnConnection := q.pipelines == 0 && len(n.queues) <= n.connections
	if q.pipelines >= n.limit.pipelines() || n.pipelines >= n.connections && !hasOwnConnection {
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
		old.queued -= q.len()
		old.calls -= q.calls
		old.pipelines -= q.pipelines
	}
	q.node = n
	if n != nil {
		n.queues = append(n.queues, q)
		n.queued += q.len()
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
	connections      int // more pipelines would wait for the pool, where they cannot grow
	calls, pipelines int // in flight
	queued           int
	recent           recentArrivals
	queues           []*queue // that are in use, in order of service
	lastReply        time.Duration
	overloadedUntil  time.Duration
}

// nodeCrowd is about as many requests as a connection pool holds. More within one budget need admission control.
const nodeCrowd = 48

// recentArrivals is a ring of the last requests' times.
type recentArrivals struct {
	times [nodeCrowd]time.Duration
	count uint64
}

func (r *recentArrivals) add(now time.Duration) {
	r.times[r.count%nodeCrowd] = now
	r.count++
}

// crowdUntil is the last time at which the preceding window holds a crowd, if nobody else arrives.
func (r *recentArrivals) crowdUntil(window time.Duration) time.Duration {
	return r.atLeastUntil(nodeCrowd, window)
}

// atLeastUntil is crowdUntil for a number of arrivals, up to nodeCrowd.
func (r *recentArrivals) atLeastUntil(arrivals uint64, window time.Duration) time.Duration {
	if r.count < arrivals {
		return 0
	}
	return r.times[(r.count-arrivals)%nodeCrowd] + window
}

// arrivingUntil is when the queued requests count as a burst that has ended, if nobody else arrives. Requests wait for
// two windows, so a backlog of over two crowds may come from a rush. Most of it must then be older than one window,
// or a random dip in that rush would pass for its end.
func (n *node) arrivingUntil(window time.Duration) time.Duration {
	if queued := n.queued; queued > 2*nodeCrowd {
		return n.recent.atLeastUntil(min(uint64(queued)/4, nodeCrowd), window)
	}
	return n.recent.crowdUntil(window)
}

// inRush reports whether demand explains slow replies.
func (n *node) inRush(now time.Duration) bool {
	return n.queued > maxCalls || now < max(n.overloadedUntil, n.recent.crowdUntil(n.limit.budget))
}

// spareCalls is the largest backlog that the node may get at once, judging by its last reply.
func (n *node) spareCalls() int {
	switch load := n.limit.load(); {
	case load >= 1:
		return 0
	case load > 1.0/6:
		return crowdSize
	default:
		return maxCalls
	}
}

// poolSize is how many connections to a node purchases may use. The client's second pool is left to marks and reads.
func poolSize(rdb redis.UniversalClient) int {
	return max(redis.DefaultPipelinePoolSize, configuredPoolSize(rdb))
}

func configuredPoolSize(rdb redis.UniversalClient) int {
	switch c := rdb.(type) {
	case *redis.Client:
		return c.Options().PoolSize
	case *redis.ClusterClient:
		return c.Options().PoolSize
	default:
		return 0
	}
}
