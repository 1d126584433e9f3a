package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/seckill/reconciler/lua"
)

// flight is one pipeline of a bucket.
type flight struct {
	queue       *queue
	tries       []*try
	waiters     []*waiter // none if the request was never queued
	sent        time.Duration
	lastArrival uint64 // number of the last request that was queued before it was sent
	poll        bool
	check       bool // it is a retry check, and runs no script
}

// launch sends queued requests that are worth up to room calls, and reports whether there were any to send.
func (a *admission) launch(q *queue, room int, now time.Duration) bool {
	return a.dispatch(a.gather(q, room, now), now) || a.dispatch(a.gatherCheck(q, room, now), now)
}

// dispatch sends a flight in the background, and reports whether it has any requests.
func (a *admission) dispatch(p flight, now time.Duration) bool {
	if len(p.tries) == 0 {
		return false
	}
	p.depart(now)
	p.queue.moveTo(p.queue.node)
	go a.send(p.waiters[0].ctx, new(p))
	return true
}

// gather takes the requests for one pipeline of scripts out of the queue.
func (a *admission) gather(q *queue, room int, now time.Duration) flight {
	p := flight{queue: q}
	checking := a.checking(q, now)
	sharing := q.sharing(now)
	for len(p.tries) < room {
		w := q.retryForScript(checking, now)
		poll := sharing && a.pollDue(q, now)
		if poll {
			w = q.fresh.front
		} else if !sharing && !q.awaitsRecheck(len(p.tries)) {
			w = older(w, q.fresh.front)
		}
		if w == nil {
			break
		}
		w.epoch = w.scope.hint.epoch.Load()
		if a.answerLocally(w, now) || !w.passBreaker() {
			a.dismiss(w)
			continue
		}
		if poll {
			p.poll = true
			q.refusals.polling = true
		}
		p.board(w)
	}
	return p
}

func (p *flight) board(w *waiter) {
	p.queue.remove(w)
	p.tries = append(p.tries, w.try)
	p.waiters = append(p.waiters, w)
}

// calls is how much of the node's limit the flight uses.
func (p *flight) calls() int {
	if p.check {
		return (len(p.tries) + checksPerCall - 1) / checksPerCall
	}
	return len(p.tries)
}

func (p *flight) depart(now time.Duration) {
	q := p.queue
	p.sent = now
	p.lastArrival = q.arrivals
	q.addInFlight(1, p.calls())
}

// send runs a pipeline and wakes its callers. Only the values of ctx are used.
func (a *admission) send(ctx context.Context, p *flight) {
	var waited time.Duration
	for _, w := range p.waiters {
		waited = max(waited, p.sent-w.arrived)
	}
	e := a.g.newExchange(max(a.worstCase-waited, a.g.o.Budget)) // less is left only after a stall
	defer e.close()
	defer func() { a.finish(p, e.slowest) }() // also after a panic in the caller's logger
	if p.check {
		a.g.checkRetries(context.WithoutCancel(ctx), e, p.tries)
	} else {
		a.g.askRedis(context.WithoutCancel(ctx), e, p.tries)
	}
}

// finish learns from a pipeline's outcome, and gives its room to the next requests.
func (a *admission) finish(p *flight, took timing) {
	a.mu.Lock()
	defer a.unlock()
	now, q := a.g.now(), p.queue
	n := q.node
	if p.check {
		a.finishCheck(p, now)
	} else if !a.finishScripts(p, now) {
		took = timing{a.g.o.Budget, a.g.o.Budget} // a refused connection is quick, but no reason to send more
	}
	n.limit.replied(now, took, p.calls(), n.calls, n.inRush(now))
	q.addInFlight(-1, -p.calls())
	a.assign(q, n.address, now)
	a.serveAll(q.node, now)
}

// finishScripts reports whether Redis replied.
func (a *admission) finishScripts(p *flight, now time.Duration) (replied bool) {
	q := p.queue
	for _, w := range p.waiters {
		a.answered.push(w)
	}
	if p.tries[len(p.tries)-1].err == nil {
		a.replied.Store(true)
	}
	replied = slices.ContainsFunc(p.tries, (*try).gotReply)
	if replied {
		q.silent = false
		q.lastReply = now
		q.node.lastReply = now
	} else {
		a.failFast(p, now)
	}
	reply, found := bucketReply(p.tries)
	q.soldOut = found && reply.Remaining == 0 && q.scope.hint.unexpired(now)
	if found {
		q.nextSample = now + samplePause
	}
	a.shareRefusal(p, now)
	return replied
}

func (t *try) gotReply() bool {
	return !errors.Is(t.err, lua.ErrUnreachable) && !errors.Is(t.err, lua.ErrOutcomeUnknown)
}

// patience is how long a queue outlasts Redis's silence. A wait above the default shows that the shop prefers a late
// answer to SYSTEM_BUSY, and on a host that is short of CPU two attempts often time out.
func (a *admission) patience() time.Duration {
	return min((a.g.o.QueueWait-defaultQueueWait)/8, 500*time.Millisecond)
}

// failFast sheds the requests of a bucket that was silent during both attempts of p. If its whole node was, the other
// buckets each send one call beyond the limit, because they may be on healthy servers behind the same address.
func (a *admission) failFast(p *flight, now time.Duration) {
	if p.queue.lastReply > p.sent {
		return
	}
	if !p.queue.silent {
		p.queue.silent = true
		p.queue.silentSince = p.sent
	}
	n := p.queue.node
	for _, q := range slices.Clone(n.queues) { // launch reorders them
		switch {
		case q != p.queue && n.lastReply > p.sent:
		case q.silent && now-q.silentSince < a.patience():
		case q.silent:
			for w := q.oldest(); w != nil; w = q.oldest() {
				a.shed(w, &unreachable, now)
			}
		case q.calls == 0:
			a.launch(q, 1, now)
		}
	}
}
