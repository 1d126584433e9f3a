package client

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/lua"
)

// Values of the label reason of seckill_requests_shed_total.
const (
	shedQueueFull    = "queue_full"
	shedQueueTimeout = "queue_timeout"
	shedUnreachable  = "unreachable"
	shedLookup       = "lookup_limit"
)

var (
	errQueueFull    = errors.New("not sent: the bucket's queue is full; repeat the request")
	errQueueTimeout = errors.New("not sent: Redis had no capacity within Options.QueueWait; repeat the request")
)

// admission makes a crowd wait in the gateway, where waiting costs Redis nothing and uses up no budget.
type admission struct {
	g *Gateway
	// worstCase bounds a request's whole time, including its wait; 0 if the wait is extra.
	worstCase time.Duration
	replied   atomic.Bool // Redis has replied, so a cluster's topology is loaded

	mu    sync.Mutex // never held during I/O
	nodes map[nodeKey]*node
}

// flight is one pipeline of a bucket.
type flight struct {
	queue       *queue
	tries       []*try
	waiters     []*waiter // none if the request was never queued
	sent        time.Duration
	lastArrival uint64 // number of the last request that was queued before it was sent
	poll        bool
}

// reserve returns when t has its answer.
func (a *admission) reserve(ctx context.Context, t *try) {
	direct, w := a.enter(ctx, t, a.addressOf(ctx, t))
	switch {
	case direct != nil:
		a.send(ctx, direct)
	case w != nil:
		a.wait(w)
	}
}

// addressOf names the request's node without I/O. It is empty for a single server, and while the topology is unknown.
func (a *admission) addressOf(ctx context.Context, t *try) string {
	if _, cluster := a.g.redis.(*redis.ClusterClient); !cluster || !a.replied.Load() {
		return ""
	}
	return a.g.nodeOf(ctx, t.answer.Scope)
}

// enter returns a flight to send at once, or a place in the queue, or neither if the request was shed.
func (a *admission) enter(ctx context.Context, t *try, address string) (*flight, *waiter) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now, q := a.g.now(), &t.scope.queue
	a.assign(q, address, now)
	q.refusals.arrive(now)
	ordinary := q.node.limit.arrive(now)
	shares := q.sharing(now) && !t.answer.Request.Retry
	switch {
	case t.probe, !shares && (ordinary || q.len() == 0 && q.room() > 0):
		p := &flight{queue: q, tries: []*try{t}}
		p.depart(now)
		return p, nil
	case q.len() >= maxQueued:
		a.shed(t, shedQueueFull, KindOverloaded, errQueueFull)
		return nil, nil
	}
	w := q.add(ctx, t, now)
	a.serve(q, now)
	return nil, w
}

// backlogged reports whether a crowd waits in q.
func (a *admission) backlogged(q *queue) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return q.len() > crowdSize
}

// assign puts a queue under the limit of its node, which changes with a failover or a slot migration.
func (a *admission) assign(q *queue, address string, now time.Duration) {
	key := nodeKey{address, q.silent}
	n := a.nodes[key]
	if n == nil {
		n = &node{nodeKey: key, limit: newCallLimit(a.g.o.Budget)}
		a.nodes[key] = n
	}
	if old := q.node; old != n {
		q.moveTo(n)
		if old != nil {
			a.serveAll(old, now)
		}
	}
}

// wait returns when w has its answer. Only a request that is still queued gives up.
func (a *admission) wait(w *waiter) {
	timeout := time.NewTimer(a.g.o.QueueWait)
	defer timeout.Stop()
	select {
	case <-w.done:
		return
	case <-w.ctx.Done():
	case <-timeout.C:
	}
	if p := a.endWait(w); p != nil {
		a.send(w.ctx, p)
	}
	<-w.done
}

// endWait takes w out of the queue, if it is still there. It returns a flight if w is to be sent after all.
func (a *admission) endWait(w *waiter) *flight {
	a.mu.Lock()
	defer a.mu.Unlock()
	if w.place == nil {
		return nil
	}
	now, q := a.g.now(), &w.scope.queue
	switch {
	case a.answerLocally(w, now):
	case a.worstCase == 0 || q.len() > maxPipeline || q.lastShed > w.arrived:
		q.lastShed = now
		a.shed(w.try, shedQueueTimeout, KindOverloaded, errQueueTimeout)
	case w.passBreaker():
		// One budget is too short for the limit to grow on a slow network, and a small burst is no overload.
		q.remove(w)
		p := &flight{queue: q, tries: []*try{w.try}, waiters: []*waiter{w}}
		p.depart(now)
		return p
	}
	q.dismiss(w)
	a.serve(q, now)
	return nil
}

func (a *admission) shed(t *try, reason, kind string, cause error) {
	a.g.metrics.shed.WithLabelValues(reason).Inc()
	t.scope.failures.Add(1)
	t.answer.Err = t.busy(kind, cause)
}

// answerLocally answers a request whose caller has left, or whose bucket has sold out. It reports whether it did.
func (a *admission) answerLocally(w *waiter, now time.Duration) bool {
	switch {
	case w.ctx.Err() != nil:
		w.answer.Err = w.busy(KindCanceled, context.Cause(w.ctx))
	case !w.answer.Request.Retry && w.scope.hint.unexpired(now):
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

// serve answers the requests that no longer need Redis, and sends as many others as the limit allows.
func (a *admission) serve(q *queue, now time.Duration) {
	for w := front(&q.fresh); w != nil && a.answerLocally(w, now); w = front(&q.fresh) {
		q.dismiss(w)
	}
	for q.len() > 0 && q.room() > 0 {
		if !a.launch(q, q.room(), now) {
			break
		}
	}
	if q.len() == 0 && q.calls == 0 {
		q.moveTo(nil)
	}
}

// launch sends up to room queued requests, and reports whether there were any to send.
func (a *admission) launch(q *queue, room int, now time.Duration) bool {
	p := a.gather(q, room, now)
	if len(p.tries) == 0 {
		return false
	}
	p.depart(now)
	q.moveTo(q.node)
	go a.send(p.waiters[0].ctx, &p)
	return true
}

// gather takes the requests for one pipeline out of the queue.
func (a *admission) gather(q *queue, room int, now time.Duration) flight {
	p := flight{queue: q}
	sharing := q.sharing(now)
	for len(p.tries) < room {
		w := q.oldest()
		poll := sharing && a.pollDue(q, now)
		if poll {
			w = front(&q.fresh)
		} else if sharing {
			w = front(&q.retries)
		}
		if w == nil {
			break
		}
		w.epoch = w.scope.hint.epoch.Load()
		if a.answerLocally(w, now) || !w.passBreaker() {
			q.dismiss(w)
			continue
		}
		if poll {
			p.poll = true
			q.refusals.polling = true
		}
		q.remove(w)
		p.tries = append(p.tries, w.try)
		p.waiters = append(p.waiters, w)
	}
	return p
}

func (p *flight) depart(now time.Duration) {
	q := p.queue
	p.sent = now
	p.lastArrival = q.arrivals
	q.pipelines++
	q.calls += len(p.tries)
	q.node.calls += len(p.tries)
	q.node.addPipeline(now)
}

// send runs a pipeline and wakes its callers. Only the values of ctx are used.
func (a *admission) send(ctx context.Context, p *flight) {
	ctx = context.WithoutCancel(ctx)
	if a.worstCase > 0 && len(p.waiters) > 0 {
		oldest := p.sent
		for _, w := range p.waiters {
			oldest = min(oldest, w.arrived)
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, a.worstCase-(a.g.now()-oldest))
		defer cancel()
	}
	defer func() { // also after a panic in the caller's logger
		a.finish(p)
		for _, w := range p.waiters {
			close(w.done)
		}
	}()
	a.g.askRedis(ctx, p.tries)
}

// finish learns from a pipeline's outcome, and gives its room to the next requests.
func (a *admission) finish(p *flight) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now, q := a.g.now(), p.queue
	n := q.node
	last := p.tries[len(p.tries)-1]
	if last.err == nil {
		a.replied.Store(true)
	}
	took := last.took
	if slices.ContainsFunc(p.tries, (*try).gotReply) {
		q.silent = false
		q.lastReply = now
		n.lastReply = now
	} else {
		took = a.g.o.Budget // a refused connection is quick, but no reason to send more
		a.failFast(p, now)
	}
	demand := n.calls
	if !q.sharing(now) { // that crowd would raise the limit without ever testing it
		demand += q.len()
	}
	n.limit.replied(now, took, len(p.tries), demand)
	a.shareRefusal(p, now)
	q.pipelines--
	q.calls -= len(p.tries)
	n.calls -= len(p.tries)
	n.pipelines--
	a.assign(q, n.address, now)
	a.serveAll(q.node, now)
}

func (t *try) gotReply() bool {
	return !errors.Is(t.err, lua.ErrUnreachable) && !errors.Is(t.err, lua.ErrOutcomeUnknown)
}

// failFast sheds the requests of a bucket that was silent during both attempts of p. If its whole node was, the other
// buckets each send one call beyond the limit, because they may be on healthy servers behind the same address.
func (a *admission) failFast(p *flight, now time.Duration) {
	if p.queue.lastReply > p.sent {
		return
	}
	p.queue.silent = true
	n := p.queue.node
	for _, q := range slices.Clone(n.queues) { // launch reorders them
		switch {
		case q != p.queue && n.lastReply > p.sent:
		case q.silent:
			for w := q.oldest(); w != nil; w = q.oldest() {
				a.shed(w.try, shedUnreachable, lua.KindName(lua.ErrUnreachable), lua.ErrUnreachable)
				q.dismiss(w)
			}
		case q.calls == 0:
			a.launch(q, 1, now)
		}
	}
}
