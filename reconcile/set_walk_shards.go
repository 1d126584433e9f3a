package reconcile

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// walkResults reads the 256 request shards of each scope, and every reservation that they name.
func (p *groupPass) walkResults(ctx context.Context, scopes []reservation.Scope) error {
	scopes = p.withShardsLeft(scopes)
	parts := gather(scopes, scopesAtOnce, func(s reservation.Scope) int {
		if p.large(s) {
			return scopesAtOnce // so it is alone
		}
		return 1
	})
	for _, some := range parts {
		step := p.shardStep(ctx, some)
		for left := some; len(left) > 0; left = p.withShardsLeft(left) {
			reached := step(left)
			if cancelled(ctx) { // reads that a stop cut off are no failure of the scope
				return context.Cause(ctx)
			}
			p.moveOn(ctx, func() {
				for s, next := range reached {
					if !p.targets[s].Failed() {
						p.at[s].Shard = next
					}
				}
			})
			if p.outOfTime(skuOf(some[0])) {
				return nil
			}
		}
	}
	return nil
}

func (p *groupPass) withShardsLeft(scopes []reservation.Scope) []reservation.Scope {
	return slices.DeleteFunc(slices.Clone(scopes), func(s reservation.Scope) bool {
		return p.targets[s].Failed() || p.at[s].Shard >= reservation.RequestShards
	})
}

// nextShard has the first shard that is left, for each scope that a step has read in.
type nextShard map[reservation.Scope]int

// shardStep returns how to get from one position to the next, in one large scope or in some small ones.
func (p *groupPass) shardStep(ctx context.Context, scopes []reservation.Scope) func(left []reservation.Scope) nextShard {
	if s := scopes[0]; p.large(s) {
		return func([]reservation.Scope) nextShard {
			return nextShard{s: p.walkInLanes(ctx, s, p.at[s].Shard)}
		}
	}
	sizes := p.shardSizes(ctx, scopes)
	return func(left []reservation.Scope) nextShard { return p.walkInOneLane(ctx, left, sizes) }
}

// shardSizes counts the results in each request shard. A scope has none if they cannot be counted.
func (p *setPass) shardSizes(ctx context.Context, scopes []reservation.Scope) map[reservation.Scope][]int {
	sizes := map[reservation.Scope][]int{}
	for i, own := range p.source.Members.ShardSizesOfAll(ctx, scopes) {
		sizes[scopes[i]] = own
	}
	return sizes
}

// walkInOneLane reads the scopes' next shards. Nearly empty shards are gathered to at least half a page, so that their
// reservations share the round trips.
func (p *groupPass) walkInOneLane(ctx context.Context, scopes []reservation.Scope, sizes map[reservation.Scope][]int) nextShard {
	reached := nextShard{}
	var held shardPage
	for held.results <= p.options.Batch/2 && !cancelled(ctx) {
		requests := p.nextShards(scopes, sizes, reached)
		if len(requests) == 0 {
			break
		}
		for page := range p.shardPages(ctx, requests) {
			held = shardPage{held.results + page.results, append(held.accepted, page.accepted...), append(held.values, page.values...)}
			if len(held.accepted) > p.options.Batch/2 {
				_ = p.check(ctx, held.accepted, held.values) // the caller notices a stop
				held.accepted, held.values = nil, nil
			}
		}
	}
	_ = p.check(ctx, held.accepted, held.values)
	return reached
}

// nextShards asks for as many of the next shards as fit a page, and notes in reached how far that is.
func (p *groupPass) nextShards(scopes []reservation.Scope, sizes map[reservation.Scope][]int, reached nextShard) (requests []ShardRequest) {
	results := 0
	for _, s := range scopes {
		for next := max(reached[s], p.at[s].Shard); next < reservation.RequestShards && !p.targets[s].Failed(); next += shardsAtOnce {
			more, size := p.usedShards(s, next, sizes[s])
			if results += size; results > p.options.Batch && len(requests) > 0 {
				return requests
			}
			requests, reached[s] = append(requests, more...), next+shardsAtOnce
		}
	}
	return requests
}

// usedShards asks for a few shards from first on, without the empty ones. If their sizes are unknown, they count as a page.
func (p *setPass) usedShards(s reservation.Scope, first int, sizes []int) (requests []ShardRequest, results int) {
	all := p.shardRequests(s, first, shardsAtOnce)
	if sizes == nil {
		return all, p.options.Batch
	}
	for _, r := range all {
		if size := sizes[r.Shard]; size > 0 {
			r.Limit = min(r.Limit, size+1) // one more, so that the scan reaches its end
			requests, results = append(requests, r), results+size
		}
	}
	return requests, results
}

func (p *setPass) shardRequests(s reservation.Scope, first, n int) []ShardRequest {
	requests := make([]ShardRequest, n)
	for i := range requests {
		requests[i] = ShardRequest{Scope: s, Shard: first + i, Limit: max(p.options.Batch/shardsAtOnce, 1)}
	}
	return requests
}

// Lanes let Redis, PostgreSQL and the reconciliation work at the same time. They read the shards of one large scope,
// and then hold two pages together, or each a group of small scopes.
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
func (p *groupPass) walkInLanes(ctx context.Context, s reservation.Scope, first int) int {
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
			for page := range p.shardPages(ctx, p.shardRequests(s, shard, laneShards)) {
				_ = p.check(ctx, page.accepted, page.values) // the caller notices a stop
			}
		}
	})
	return next
}

// shardPage is what one round trip read of some request shards.
type shardPage struct {
	results  int
	accepted []stockcount.MemberQuery // the reservations that they name
	values   []string                 // the result of each; "" if it is in the wrong shard
}

// shardPages reads shards to their ends, or until the run is stopped.
func (p *groupPass) shardPages(ctx context.Context, requests []ShardRequest) iter.Seq[shardPage] {
	return func(yield func(shardPage) bool) {
		for len(requests) > 0 && !cancelled(ctx) {
			var page shardPage
			if page, requests = p.shardPage(ctx, requests); !yield(page) {
				return
			}
		}
	}
}

// shardPage reads a page of each shard, notes the malformed results, and returns the requests that follow.
func (p *groupPass) shardPage(ctx context.Context, requests []ShardRequest) (page shardPage, next []ShardRequest) {
	replies := p.source.Members.ResultPages(ctx, requests)
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, reply := range replies {
		s := requests[i].Scope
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
				q := stockcount.MemberQuery{Scope: s, ID: result.ReservationID, UserID: result.UserID, RequestID: r.RequestID}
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
