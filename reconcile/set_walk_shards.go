package reconcile

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// walkResults reads the 256 request shards of a scope, and every reservation
// that they name.
func (p *setPass) walkResults(ctx context.Context, s reservation.Scope) error {
	at := p.walked.scope(s)
	walk := p.walkInOneLane
	if p.large(s) {
		walk = p.walkInLanes
	}
	for at.Shard < reservation.RequestShards {
		next := walk(ctx, s, at.Shard)
		if cancelled(ctx) {
			return context.Cause(ctx)
		}
		if p.targets[s].Failed() {
			return nil
		}
		at.Shard = next
		p.checkpoint(ctx)
		if p.outOfTime(skuName{s.ActivityID, s.SKUID}) {
			return nil
		}
	}
	return nil
}

// walkInOneLane reads shards from first on, and returns the first that is left. Nearly empty shards are gathered
// to half a page, so that their reservations share the round trips.
func (p *setPass) walkInOneLane(ctx context.Context, s reservation.Scope, first int) int {
	var held []MemberQuery
	var sizes []int
	if counter, ok := p.source.Members.(ShardSizes); ok {
		sizes = counter.ShardSizes(ctx, s)
	}
	next := first
	for results := 0; results <= p.options.Batch/2 && next < reservation.RequestShards && !p.targets[s].Failed(); {
		var requests []ShardRequest
		requests, next = p.nextShards(s, next, sizes)
		for page := range p.shardPages(ctx, s, requests) {
			held, results = append(held, page.accepted...), results+page.results
			if len(held) > p.options.Batch/2 {
				_ = p.check(ctx, held, nil) // the caller notices a stop
				held = nil
			}
		}
	}
	_ = p.check(ctx, held, nil)
	return next
}

// nextShards asks for the next few shards. With their sizes it leaves out the empty ones, and goes on to half a page.
func (p *setPass) nextShards(s reservation.Scope, first int, sizes []int) (requests []ShardRequest, next int) {
	if sizes == nil {
		return p.shardRequests(s, first, shardsAtOnce), first + shardsAtOnce
	}
	results := 0
	for next = first; results <= p.options.Batch/2 && next < reservation.RequestShards; next += shardsAtOnce {
		for _, r := range p.shardRequests(s, next, shardsAtOnce) {
			if size := sizes[r.Shard]; size > 0 {
				r.Limit = min(r.Limit, size+1) // one more, so that the scan reaches its end
				requests, results = append(requests, r), results+size
			}
		}
	}
	return requests, next
}

func (p *setPass) shardRequests(s reservation.Scope, first, n int) []ShardRequest {
	requests := make([]ShardRequest, n)
	for i := range requests {
		requests[i] = ShardRequest{Scope: s, Shard: first + i, Limit: max(p.options.Batch/shardsAtOnce, 1)}
	}
	return requests
}

// A large scope is read in lanes, so that Redis, PostgreSQL and the reconciliation work at the same time. Together
// the lanes hold two pages. In a small scope they would only add round trips.
const (
	lanes      = 4
	laneShards = shardsAtOnce / 2
	largeScope = 10_000 // reservations
	// stretch is how long the lanes run before they wait for each other, so that the position can be kept.
	stretch = time.Second
)

func (p *setPass) large(s reservation.Scope) bool { return p.size(s) >= largeScope }

// size is about how many reservations a scope has.
func (p *setPass) size(s reservation.Scope) int64 {
	if reading := p.targets[s]; reading != nil && reading.Stock != nil {
		return reading.Stock.Reserved + reading.Stock.ReleasedTotal
	}
	return 0
}

// walkInLanes reads shards from first on for one stretch, and returns the first that is left. That is a multiple of
// shardsAtOnce, since walkInOneLane may continue there.
func (p *setPass) walkInLanes(ctx context.Context, s reservation.Scope, first int) int {
	next, until := first, p.source.now().Add(stretch)
	if !p.until.IsZero() && p.until.Before(until) {
		until = p.until
	}
	take := func() (shard int, ok bool) {
		p.mu.Lock()
		defer p.mu.Unlock()
		over := next > first && next%shardsAtOnce == 0 && p.source.now().After(until)
		if over || next >= reservation.RequestShards || p.targets[s].Failed() || cancelled(ctx) {
			return 0, false
		}
		next += laneShards
		return next - laneShards, true
	}
	worker.SideBySide(lanes, func() {
		for shard, ok := take(); ok; shard, ok = take() {
			for page := range p.shardPages(ctx, s, p.shardRequests(s, shard, laneShards)) {
				_ = p.check(ctx, page.accepted, page.values) // the caller notices a stop
			}
		}
	})
	return next
}

// shardPage is what one round trip read of some request shards.
type shardPage struct {
	results  int
	accepted []MemberQuery // the reservations that they name
	values   []string      // the result of each; "" if it is in the wrong shard
}

// shardPages reads shards to their ends, or until the run is stopped.
func (p *setPass) shardPages(ctx context.Context, s reservation.Scope, requests []ShardRequest) iter.Seq[shardPage] {
	return func(yield func(shardPage) bool) {
		for len(requests) > 0 && !cancelled(ctx) {
			var page shardPage
			if page, requests = p.shardPage(ctx, s, requests); !yield(page) {
				return
			}
		}
	}
}

// shardPage reads a page of each shard, notes the malformed results, and returns the requests that follow.
func (p *setPass) shardPage(ctx context.Context, s reservation.Scope, requests []ShardRequest) (page shardPage, next []ShardRequest) {
	replies := p.source.Members.ResultPages(ctx, requests)
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, reply := range replies {
		if reply.Err != nil {
			p.targets[s].Fail(SourceRedis, reply.Err.Error())
			continue
		}
		page.results += len(reply.Results)
		page.accepted = slices.Grow(page.accepted, len(reply.Results))
		for _, r := range reply.Results {
			p.note(judgeResult(r), suspects{result: r})
			// A malformed result may still name a reservation to compare.
			if result, _ := reservation.ParseRequestResult(r.Value); result.Accepted() {
				q := MemberQuery{Ref: Ref{Scope: s, ID: result.ReservationID}, UserID: result.UserID, RequestID: r.RequestID}
				value := ""
				if reservation.RequestShard(r.RequestID) == r.Shard {
					value = r.Value
					p.met.add(q)
				}
				page.accepted, page.values = append(page.accepted, q), append(page.values, value)
			}
		}
		if !reply.Cursor.End {
			again := requests[i]
			again.Cursor = reply.Cursor
			next = append(next, again)
		}
	}
	return page, next
}
