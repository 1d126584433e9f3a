package client

import (
	"slices"
	"time"

	"github.com/seckill/reconciler/lua"
)

// A bucket has a crowd above crowdSize requests in a crowdWindow, or when a request has been queued for crowdWait.
const (
	crowdSize   = 64
	crowdWindow = 250 * time.Millisecond
	crowdWait   = 100 * time.Millisecond
)

// The pause between two polls aims at requestsPerPoll.
const (
	requestsPerPoll = 200
	minPollPause    = 25 * time.Millisecond
	maxPollPause    = 100 * time.Millisecond
)

// refusals paces a crowd at a bucket that is not selling. One request, the poll, goes to Redis, and those that
// arrived before it was sent share its refusal. So no refusal is older than its request, whatever the clocks say.
type refusals struct {
	active   bool // Redis last said that the bucket is not selling
	polling  bool // a poll is in flight
	nextPoll time.Duration

	window            time.Duration // start of the current crowdWindow
	current, previous int           // requests in it, and in the one before
}

func (r *refusals) arrive(now time.Duration) {
	if age := now - r.window; age >= crowdWindow {
		r.previous = r.current
		if age >= 2*crowdWindow {
			r.previous = 0
		}
		r.window = now
		r.current = 0
	}
	r.current++
}

func (r *refusals) perWindow() int { return max(r.current, r.previous, 1) }

func (r *refusals) pause() time.Duration {
	return min(max(crowdWindow*requestsPerPoll/time.Duration(r.perWindow()), minPollPause), maxPollPause)
}

// bucketReply returns the last reply that describes the bucket's present state, rather than one user or request.
func bucketReply(tries []*try) (reply lua.ReserveReply, found bool) {
	for _, t := range slices.Backward(tries) {
		if a := t.answer; a.Err == nil && !a.Replay && a.Code != lua.ReserveUserAlreadyReserved {
			return a.ReserveReply, true
		}
	}
	return lua.ReserveReply{}, false
}

func notSelling(code lua.ReserveCode) bool {
	return code >= lua.ReserveActivityNotStarted && code <= lua.ReserveVersionMismatch
}

// shareRefusal notes whether the bucket is selling. If not, it answers the crowd that arrived before p was sent.
func (a *admission) shareRefusal(p *flight, now time.Duration) {
	q := p.queue
	if p.poll {
		q.refusals.polling = false
		q.refusals.active = false
	}
	reply, found := bucketReply(p.tries)
	if !found || a.g.o.SoldOutTTL < 0 {
		return
	}
	// One caller in a tight loop has nobody to share with, and must not be paced.
	q.refusals.active = notSelling(reply.Code) && q.calls+q.len() > 1
	if !q.sharing(now) {
		return
	}
	q.refusals.nextPoll = now + min(q.refusals.pause(), a.g.o.QueueWait/4)
	for w := q.fresh.front; w != nil && w.number <= p.lastArrival; w = q.fresh.front {
		w.answer.ReserveReply = reply
		w.answer.Local = true
		a.g.metrics.sharedRefusals.Inc()
		a.dismiss(w)
	}
}

// pollDue reports whether the next poll may leave now. If it is too early, the queue is served again in time.
func (a *admission) pollDue(q *queue, now time.Duration) bool {
	return !q.refusals.polling && q.fresh.len > 0 && a.due(q, q.refusals.nextPoll, now)
}
