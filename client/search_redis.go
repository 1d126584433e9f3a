package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/stores/pipeline"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

var (
	errBucketMissing = errors.New("the bucket's meta key is missing or incomplete: it was lost, is being rebuilt, or has expired")
	errRecordLost    = errors.New("the request was accepted, but its reservation is missing or malformed")
)

// metaFields are those that reserve.lua requires.
var metaFields = []string{
	"retention_until_ms", "activity_id", "sku_id", "bucket_id", "version", "state", "starts_at_ms", "ends_at_ms", "schema_version",
}

// bucketReads gathers reads in one pipeline for each node. In a shared pipeline, a dead node would fail them all.
type bucketReads struct {
	g       *Gateway
	buckets map[reservation.Scope]*bucketRead
	nodes   map[string]redis.Pipeliner // "" for buckets whose node is unknown
}

type bucketRead struct {
	pipe redis.Pipeliner
	meta *redis.SliceCmd
}

func (g *Gateway) newBucketReads() *bucketReads {
	return &bucketReads{g, map[reservation.Scope]*bucketRead{}, map[string]redis.Pipeliner{}}
}

// of returns a bucket's pipeline, which reads meta first: read last, it could describe a rebuild that ended in between.
func (r *bucketReads) of(ctx context.Context, scope reservation.Scope) *bucketRead {
	if b := r.buckets[scope]; b != nil {
		return b
	}
	node := ""
	if r.nodes[""] == nil { // each call would try to load the cluster's topology again
		node = r.g.nodeOf(ctx, scope)
	}
	if r.nodes[node] == nil {
		r.nodes[node] = r.g.redis.Pipeline()
	}
	pipe := r.nodes[node]
	r.buckets[scope] = &bucketRead{pipe, pipe.HMGet(ctx, r.g.keys.Meta(scope), metaFields...)}
	return r.buckets[scope]
}

func (r *bucketReads) run(ctx context.Context) {
	var running sync.WaitGroup
	for _, pipe := range r.nodes {
		running.Go(func() { pipeline.Run(ctx, pipe) })
	}
	running.Wait()
}

// judge records whether the place's bucket is complete, and reports whether all the commands were answered.
func (r *bucketReads) judge(ctx context.Context, p *place, commands ...redis.Cmder) bool {
	meta := r.buckets[p.scope].meta
	for _, command := range append(commands, meta) {
		if err := command.Err(); err != nil && !errors.Is(err, redis.Nil) {
			p.err = readsFailed(ctx, r.g.redis, fmt.Errorf("read %s: %w", p.scope, err))
			return false
		}
	}
	values := meta.Val()
	if text, ok := values[0].(string); ok {
		if ms, err := reservation.ParseNumber(text); err == nil {
			r.g.retentions.remember(p.sale.key(), time.UnixMilli(ms))
		}
	}
	p.absent = slices.ContainsFunc(values, func(v any) bool { return v == nil || v == "" })
	p.incomplete = p.absent && r.g.retentions.retained(p.sale)
	return true
}

// recordReads are the reads of a request's keys in one place. Those that the query cannot address stay empty.
type recordReads struct {
	hash         *redis.SliceCmd
	result, user *redis.StringCmd
}

// searchRedis reads all places of the searches in one round trip. A request that was accepted under another secret, as
// before a change of catalogs, takes a second one.
func (g *Gateway) searchRedis(ctx context.Context, searches ...*search) {
	reads := g.newBucketReads()
	var records []recordReads
	for _, s := range searches {
		for _, p := range s.places {
			records = append(records, g.readRecord(ctx, reads.of(ctx, p.scope).pipe, p, s.query))
		}
	}
	reads.run(ctx)
	var again []*search
	for _, s := range searches {
		for i := range s.places {
			if p, r := &s.places[i], records[i]; reads.judge(ctx, p, r.hash, r.result, r.user) {
				p.found, p.err = r.outcome(p, s.query)
				if id := r.acceptedAs(s.query.UserID); id != "" && id != p.id {
					p.id = id
					again = append(again, s)
				}
			}
		}
		records = records[len(s.places):]
		s.narrow()
	}
	if len(again) > 0 {
		g.searchRedis(ctx, slices.Compact(again)...)
	}
}

// narrow drops the other places once a reservation was found by its id, which is unique.
func (s *search) narrow() {
	if i := slices.IndexFunc(s.places, func(p place) bool { return p.err == nil }); i >= 0 && s.query.ReservationID != "" {
		s.places = s.places[i : i+1]
	}
}

func (g *Gateway) readRecord(ctx context.Context, pipe redis.Pipeliner, p place, q Query) recordReads {
	absent := redis.NewStringResult("", redis.Nil)
	r := recordReads{pipe.HMGet(ctx, g.keys.Reservation(p.scope, p.id), reservation.Fields...), absent, absent}
	if q.RequestID != "" {
		r.result = pipe.HGet(ctx, g.keys.Request(p.scope, q.RequestID), q.RequestID)
	}
	if q.UserID != "" {
		r.user = pipe.Get(ctx, g.keys.User(p.scope, q.UserID))
	}
	return r
}

// acceptedAs is the reservation id in the user's request result, or empty if the request was not accepted.
func (r recordReads) acceptedAs(userID string) string {
	if result, err := reservation.ParseRequestResult(r.result.Val()); err == nil && result.UserID == userID && result.Accepted() {
		return result.ReservationID
	}
	return ""
}

// outcome interprets the replies. Another user's reservation or request looks like none.
func (r recordReads) outcome(p *place, q Query) (Found, error) {
	stored, exists := parse(p.scope, p.id, r.hash.Val())
	result, malformed := reservation.ParseRequestResult(r.result.Val())
	switch {
	case !exists:
		return r.withoutReservation(p, q.UserID)
	case !q.owns(stored.UserID):
		return Found{}, ErrNotFound
	case q.RequestID != "" && stored.Status == reservation.StatusReserved && (malformed != nil || result.Remaining == lua.Missing):
		return Found{}, errUnproven
	}
	stored.UserID = cmp.Or(q.UserID, stored.UserID) // a restored one may name the order's new owner
	return Found{Source: FromRedis, State: stateOf(stored), Scope: p.scope, ReservationID: p.id, OrderID: stored.OrderID, Reservation: stored}, nil
}

func (r recordReads) withoutReservation(p *place, userID string) (Found, error) {
	result, malformed := reservation.ParseRequestResult(r.result.Val())
	own := userID != "" && result.UserID == userID
	switch {
	case r.result.Err() == nil && malformed != nil:
		return Found{}, malformed
	case own && result.Accepted(), r.showsReservation(p.id, result):
		return Found{}, errRecordLost
	case own:
		return Found{Source: FromRedis, State: State(result.Status), Scope: p.scope, ReservationID: result.ReservationID}, nil
	case p.incomplete && p.age == onSale:
		return Found{}, errBucketMissing
	default:
		return Found{}, ErrNotFound
	}
}

// showsReservation reports whether any key refers to a reservation whose hash is missing or malformed.
func (r recordReads) showsReservation(id string, result reservation.RequestResult) bool {
	returned := State(result.Status) == StateOrderCancelled
	return result.ReservationID == id && !returned || r.user.Val() == id || slices.ContainsFunc(r.hash.Val(), func(v any) bool { return v != nil })
}
