package client

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/advice"
	"github.com/seckill/reconciler/lua"
)

// Values of the label reason of seckill_requests_shed_total.
const (
	shedQueueFull    = "queue_full"
	shedQueueTimeout = "queue_timeout"
	shedSendBacklog  = "send_backlog"
	shedUnreachable  = "unreachable"
	shedLookup       = "lookup_limit"
)

// shedding is a reason not to send a request.
type shedding struct {
	label, kind string
	cause       error
}

var errQueueTimeout = &advice.Error{
	ForLibrary: "not sent: Redis had no capacity within Options.QueueWait; repeat the request",
	ForService: "not sent: Redis had no capacity within gateway.queue_wait; repeat the request",
}

var (
	queueFull    = shedding{shedQueueFull, KindOverloaded, errors.New("not sent: the bucket's queue is full; repeat the request")}
	queueTimeout = shedding{shedQueueTimeout, KindOverloaded, errQueueTimeout}
	sendBacklog  = shedding{shedSendBacklog, KindOverloaded, errors.New("not sent: too many order messages were waiting for the broker; repeat the request")}
	unreachable  = shedding{shedUnreachable, lua.KindName(lua.ErrUnreachable), lua.ErrUnreachable}
)

// rampBudgets is how many budgets the limit of a distant node may need to grow to a burst's size.
const rampBudgets = 12

// retryDelay is about how long shed buyers take to come back.
const retryDelay = time.Second

// admission makes a crowd wait in the gateway, where waiting costs Redis nothing and uses up no budget.
type admission struct {
	g         *Gateway
	worstCase time.Duration // of a request, including its wait
	replied   atomic.Bool   // Redis has replied, so a cluster's topology is loaded
	refused   refusedFilter

	checkingUntil atomic.Int64 // shortly after the last retry check, in ns since the gateway's start

	mu       sync.Mutex // never held during I/O; see unlock
	nodes    map[nodeKey]*node
	answered waitList
}

// unlock releases the mutex, and only then wakes the answered requests, which may be tens of thousands.
func (a *admission) unlock() {
	answered := a.answered
	a.answered = waitList{}
	a.mu.Unlock()
	for w := answered.front; w != nil; w = answered.front {
		answered.remove(w)
		close(w.done)
	}
}

// reserve returns when t has its answer.
func (a *admission) reserve(ctx context.Context, t *try) {
	w := &waiter{try: t, ctx: ctx, done: make(chan struct{})}
	if direct := a.enter(w, a.addressOf(ctx, t)); direct != nil {
		a.send(ctx, direct)
		return
	}
	select {
	case <-w.done:
	case <-ctx.Done():
		a.leave(w)
		<-w.done
	}
	if w.shed != nil {
		a.g.metrics.shed.WithLabelValues(w.shed.label).Inc()
		t.scope.failures.Add(1)
		t.answer.Err = t.busy(w.shed.kind, w.shed.cause)
	}
}

// addressOf names the request's node without I/O. It is empty for a single server, and while the topology is unknown.
func (a *admission) addressOf(ctx context.Context, t *try) string {
	if _, cluster := a.g.redis.(*redis.ClusterClient); !cluster || !a.replied.Load() {
		return ""
	}
	return a.g.nodeOf(ctx, t.answer.Scope)
}

// enter returns a flight to send at once, or nil if the request was queued or shed.
func (a *admission) enter(w *waiter, address string) *flight {
	a.mu.Lock()
	defer a.unlock()
	now, q := a.g.now(), &w.scope.queue
	a.assign(q, address, now)
	q.refusals.arrive(now)
	q.node.recent.add(now)
	ordinary := q.node.limit.arrive(now)
	list, needsScript := &q.fresh, !q.sharing(now) && (ordinary || !q.awaitsRecheck(0))
	if !w.answer.Request.FirstAttempt {
		list, needsScript = a.retryList(w, now)
	}
	switch {
	case w.probe, needsScript && a.sendRoom(q) > 0 && (ordinary || q.len() == 0 && q.room() > 0):
		p := &flight{queue: q, tries: []*try{w.try}}
		p.depart(now)
		return p
	case q.len() >= maxQueued:
		w.shed = &queueFull
		a.answered.push(w)
		return nil
	}
	q.arrivals++
	w.number = q.arrivals
	w.arrived = now
	q.push(list, w)
	a.serve(q, now)
	return nil
}

// backlogged reports whether a crowd waits for the node of q.
func (a *admission) backlogged(q *queue) bool {
	a.mu.Lock()
	defer a.unlock()
	return q.node != nil && q.node.queued+q.node.calls > crowdSize
}

// assign puts a queue under the limit of its node, which changes with a failover or a slot migration.
func (a *admission) assign(q *queue, address string, now time.Duration) {
	key := nodeKey{address, q.silent}
	n := a.nodes[key]
	if n == nil {
		n = &node{nodeKey: key, limit: newCallLimit(a.g.o.Budget), connections: poolSize(a.g.redis)}
		a.nodes[key] = n
	}
	if old := q.node; old != n {
		q.moveTo(n)
		if old != nil {
			a.serveAll(old, now)
		}
	}
}

// leave answers a request whose caller has left, unless it has been sent.
func (a *admission) leave(w *waiter) {
	a.mu.Lock()
	defer a.unlock()
	if now := a.g.now(); w.list != nil && a.answerLocally(w, now) {
		a.dismiss(w)
		a.serve(&w.scope.queue, now)
	}
}

// dismiss ends the wait of a request that was answered without being sent.
func (a *admission) dismiss(w *waiter) {
	w.scope.queue.remove(w)
	a.answered.push(w)
}

func (a *admission) shed(w *waiter, why *shedding, now time.Duration) {
	w.shed = why
	w.scope.queue.node.overloadedUntil = now + retryDelay
	a.dismiss(w)
}

// answerLocally answers a request whose caller has left, or whose bucket has sold out. It reports whether it did.
func (a *admission) answerLocally(w *waiter, now time.Duration) bool {
	switch {
	case w.ctx.Err() != nil:
		w.answer.Err = w.busy(KindCanceled, context.Cause(w.ctx))
	case w.answer.Request.FirstAttempt && w.scope.hint.unexpired(now):
		a.g.answerSoldOut(w.try)
	default:
		return false
	}
	return true
}

func (a *admission) serveAll(n *node, now time.Duration) {
	for _, q := range slices.Clone(n.queues) { // serve reorders them
		a.serve(q, now)
	}
}

// serve answers the requests that no longer need Redis, sends as many as the limit allows, and sheds the overdue.
func (a *admission) serve(q *queue, now time.Duration) {
	for w := q.fresh.front; w != nil && a.answerLocally(w, now); w = q.fresh.front {
		a.dismiss(w)
	}
	why := &queueTimeout
	if heldBack := a.launchAll(q, now); heldBack {
		why = &sendBacklog
		a.due(q, now+sendRoomPoll, now)
	} else {
		a.flushBurst(q, now)
	}
	for w := q.oldest(); w != nil && a.due(q, w.arrived+a.g.o.QueueWait, now); w = q.oldest() {
		a.shed(w, why, now)
	}
	if q.len() == 0 && q.calls == 0 {
		q.moveTo(nil)
	}
}

// launchAll sends as many requests as the limits allow. It reports whether [MessageOptions].SendRoom holds the rest back.
func (a *admission) launchAll(q *queue, now time.Duration) (heldBack bool) {
	for q.len() > 0 {
		sendRoom := a.sendRoom(q)
		if sendRoom <= 0 {
			a.dispatch(a.gatherCheck(q, q.room(), now), now) // a check brings no message
			return true
		}

		if room := min(q.room(), sendRoom); room <= 0 || !a.launch(q, room, now) {
			return false
		}
	}
	return false
}

// sendRoomPoll is how often a queue that [MessageOptions].SendRoom holds back asks again.
const sendRoomPoll = 2 * time.Millisecond

// sendRoom is how many more calls [MessageOptions].SendRoom allows. Each call in flight may yet bring a message.
func (a *admission) sendRoom(q *queue) int {
	if a.g.o.Messages.SendRoom == nil {
		return maxPipeline
	}

	maxWait := a.g.o.Messages.MaxSendWait
	if w := q.oldest(); w != nil && maxWait > 0 && a.g.now()-w.arrived >= maxWait {
		return maxPipeline
	}

	return a.g.o.Messages.SendRoom() - q.node.calls
}

// flushBurst serves a gateway whose wait is too short for the limit to grow. After half of the wait it sends the
// queue regardless of the limit, unless the node seems overloaded or a crowd is still arriving.
func (a *admission) flushBurst(q *queue, now time.Duration) {
	w, n, wait := q.oldest(), q.node, a.g.o.QueueWait
	if w == nil || wait > rampBudgets*a.g.o.Budget || now < n.overloadedUntil || n.queued > n.spareCalls() {
		return
	}
	if !a.due(q, max(w.arrived+wait/2, n.arrivingUntil(wait/2)), now) {
		return
	}
	for a.launch(q, min(maxPipeline, a.sendRoom(q)), now) {
		n.limit.calls = max(n.limit.calls, float64(n.calls))
	}
}

// due reports whether a time has come. If not, the queue is served again by then.
func (a *admission) due(q *queue, at, now time.Duration) bool {
	if at <= now {
		return true
	}
	if q.wakeAt != 0 && q.wakeAt <= at {
		return false
	}
	q.wakeAt = at
	if q.timer == nil {
		q.timer = time.AfterFunc(at-now, func() { a.wake(q) })
	} else {
		q.timer.Reset(at - now)
	}
	return false
}

func (a *admission) wake(q *queue) {
	a.mu.Lock()
	defer a.unlock()
	q.wakeAt = 0
	a.serve(q, a.g.now())
}
