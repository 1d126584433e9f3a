package client

import (
	"context"
	"hash/crc32"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/stores/pipeline"
)

// checksPerCall is how many retry checks cost Redis about as much as one purchase.
const checksPerCall = 16

// shedWave is how long after a sellout the buyers who were shed before it keep coming back.
const shedWave = 2 * retryDelay

// turnsPerScriptTurn keeps a quarter of the time for scripts. A crowd that fills Redis with checks would never end.
const turnsPerScriptTurn = 4

// checking reports whether the bucket's retries get the retry check: a batched read that finds those that hold nothing.
// A script for each buyer who was shed would cause more shedding. But only the script's SOLD_OUT is final, and apps may
// repeat until they get one. So once the shed buyers have passed, the check takes only what the scripts cannot keep up with.
func (a *admission) checking(q *queue, now time.Duration) bool {
	if !q.scope.hint.active(now) || !q.crowded(now) {
		return false
	}
	soldOutAt := time.Duration(q.scope.soldOutNS.Load()) // 0 if only a notice has said so
	first, turn := q.retries.front, max(min(crowdWait, a.g.o.QueueWait/4), time.Millisecond)
	switch {
	case soldOutAt == 0 || now < soldOutAt+shedWave:
		return true
	case now/turn%turnsPerScriptTurn == 0:
		return false
	default:
		return now < q.node.overloadedUntil || first != nil && now-first.arrived >= turn
	}
}

func (q *queue) crowded(now time.Duration) bool {
	perWindow := q.scope.recentRate() / int(time.Second/crowdWindow) // includes those that the hint answered
	return max(perWindow, q.node.queued) > crowdSize || now < q.node.recent.crowdUntil(crowdWindow)
}

// gatherRetries takes the requests for one retry check out of the queue. One check at a time keeps them in order.
func (q *queue) gatherRetries(room int) flight {
	p := flight{queue: q, check: true}
	for !q.checkInFlight && q.retries.front != nil && len(p.tries) < room*checksPerCall {
		p.board(q.retries.front)
	}
	q.checkInFlight = q.checkInFlight || len(p.tries) > 0
	return p
}

// finishCheck puts the retries that need the script back into the queue.
func (a *admission) finishCheck(p *flight, now time.Duration) {
	q := p.queue
	q.checkInFlight = false
	for _, w := range p.waiters {
		switch {
		case w.answer.Local, a.answerLocally(w, now):
			a.answered.push(w)
		case a.worstCase-(now-w.arrived) < a.g.o.Budget:
			w.shed = &queueTimeout
			a.answered.push(w)
		default:
			q.push(&q.checked, w)
		}
	}
}

// checkRetries answers SOLD_OUT to those of a bucket's retries for which the master has no stock and no record.
// After any error it answers none.
func (g *Gateway) checkRetries(ctx context.Context, e *exchange, tries []*try) {
	scope := tries[0].answer.Scope
	pipe := g.redis.Pipeline()
	// This write changes nothing. It fails on a former master, which may not know the latest winners.
	g.master.emptyWrite(ctx, pipe, scope)
	// The stock is read first, or an earlier attempt could take the last unit after its keys were read.
	available := pipe.HGet(ctx, g.keys.Stock(scope), "available")
	results, keys := make([]*redis.SliceCmd, len(tries)), make([]*redis.IntCmd, len(tries))
	for i, t := range tries {
		r := &t.answer.Request
		results[i] = pipe.HMGet(ctx, g.keys.Request(scope, r.RequestID), r.RequestID)
		keys[i] = pipe.Exists(ctx, g.keys.User(scope, r.UserID), g.keys.Reservation(scope, t.reservationID()))
	}
	if !e.read(ctx, pipe) || available.Val() != "0" {
		return
	}
	for i, t := range tries {
		result := results[i].Val()
		if len(result) == 1 && result[0] == nil && keys[i].Val() == 0 && !t.scope.unknown.mayContain(t.id) {
			g.answerSoldOut(t)
		}
	}
}

// read runs a pipeline, and reports whether every command succeeded in time. If not, they may still be in use.
func (e *exchange) read(ctx context.Context, pipe redis.Pipeliner) (ok bool) {
	e.call(ctx, func(ctx context.Context, expired <-chan struct{}, _ func()) {
		done := make(chan bool, 1)
		go func() { done <- pipeline.Run(ctx, pipe) }()
		select {
		case ok = <-done:
		case <-expired:
		}
	})
	return ok
}

const idFilterWords = 1024

// idFilter is a set of reservation ids in constant space. It has false positives, but no false negatives.
type idFilter struct {
	words atomic.Pointer[[idFilterWords]atomic.Uint64] // nil while it is empty
}

func bitOf(id string) (word uint32, mask uint64) {
	hash := crc32.ChecksumIEEE([]byte(id))
	return hash / 64 % idFilterWords, 1 << (hash % 64)
}

func (f *idFilter) add(id string) {
	if f.words.Load() == nil {
		f.words.CompareAndSwap(nil, new([idFilterWords]atomic.Uint64))
	}
	word, mask := bitOf(id)
	f.words.Load()[word].Or(mask)
}

func (f *idFilter) mayContain(id string) bool {
	words := f.words.Load()
	if words == nil {
		return false
	}
	word, mask := bitOf(id)
	return words[word].Load()&mask != 0
}
