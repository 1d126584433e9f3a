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

// searchedMetaFields are those that a search reads.
var searchedMetaFields = slices.Concat(metaFields, []string{"next_version"})

// bucketReads gathers reads in one pipeline for each node. In a shared pipeline, a dead node would fail them all.
type bucketReads struct {
	g       *Gateway
	buckets map[reservation.Scope]*bucketRead
	nodes   map[string]*nodeRead // "" for buckets whose node is unknown
}

type nodeRead struct {
	pipe     redis.Pipeliner
	scope    reservation.Scope // one of its buckets
	unproven error             // why the replies may not be a master's
}

type bucketRead struct {
	*nodeRead

	meta *redis.SliceCmd
}

func (g *Gateway) newBucketReads() *bucketReads {
	return &bucketReads{g, map[reservation.Scope]*bucketRead{}, map[string]*nodeRead{}}
}

// of returns a bucket's pipeline, which reads meta first: read last, it could describe a rebuild that ended in between.
func (r *bucketReads) of(ctx context.Context, scope reservation.Scope) *bucketRead {
	if b := r.buckets[scope]; b != nil {
		return b
	}

	read := r.node(ctx, scope)
	r.buckets[scope] = &bucketRead{read, read.pipe.HMGet(ctx, r.g.keys.Meta(scope), searchedMetaFields...)}

	return r.buckets[scope]
}

// node returns the pipeline of the node that has the bucket.
func (r *bucketReads) node(ctx context.Context, scope reservation.Scope) *nodeRead {
	node := ""
	if r.nodes[""] == nil { // each call would try to load the cluster's topology again
		node = r.g.nodeOf(ctx, scope)
	}
	if r.nodes[node] == nil {
		r.nodes[node] = &nodeRead{pipe: r.g.redis.Pipeline(), scope: scope}
	}

	return r.nodes[node]
}

func (r *bucketReads) run(ctx context.Context) {
	var running sync.WaitGroup
	for _, node := range r.nodes {
		running.Go(func() { node.unproven = r.g.master.run(ctx, node.pipe, node.scope) })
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

	field := func(name string) string {
		text, _ := meta.Val()[slices.Index(searchedMetaFields, name)].(string)
		return text
	}

	if ms, err := reservation.ParseNumber(field("retention_until_ms")); err == nil {
		r.g.retentions.remember(p.sale.key(), time.UnixMilli(ms))
	}

	p.absent = slices.ContainsFunc(meta.Val()[:len(metaFields)], func(v any) bool { return v == nil || v == "" })
	p.incomplete = p.absent && r.g.retentions.retained(p.sale)
	p.closed = lua.State(field("state")) == lua.StateClosed
	p.startsAtMS, _ = reservation.ParseNumber(field("starts_at_ms"))
	p.endsAtMS, _ = reservation.ParseNumber(field("ends_at_ms"))
	p.nextVersion, _ = reservation.ParseNumber(field("next_version"))

	return true
}

// distrustReplica makes the place's outcome unknown unless a master has shown it. A unit that the request holds is
// believed from any node: nothing that a replica lacks could outrank it, except its own order.
func (r *bucketReads) distrustReplica(p *place) {
	if err := r.buckets[p.scope].unproven; err != nil && p.rank() < rankQueued {
		p.found = Found{}
		p.err = fmt.Errorf("read %s: %w", p.scope, err)
	}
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
				p.userKey = r.user.Val()
				p.found, p.err = r.outcome(p, s.query)
				p.owned = p.found.Reservation.ID != "" || (p.userKey != "" && p.userKey == p.id)
				reads.distrustReplica(p)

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
	r := recordReads{redis.NewSliceResult(nil, redis.Nil), absent, absent}

	if !q.byUser() {
		r.hash = pipe.HMGet(ctx, g.keys.Reservation(p.scope, p.id), reservation.Fields...)
	}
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
	if q.byUser() {
		return Found{}, r.userKeyOutcome(p)
	}

	stored, exists := parse(p.scope, p.id, r.hash.Val())
	result, malformed := reservation.ParseRequestResult(r.result.Val())
	switch {
	case !exists:
		return r.withoutReservation(p, q.UserID)
	case !q.owns(stored.UserID) && p.userKey != p.id:
		return Found{}, ErrNotFound
	case q.RequestID != "" && stored.Status == reservation.StatusReserved && (malformed != nil || result.Remaining == lua.Missing):
		return Found{}, errUnproven
	}
	stored.UserID = cmp.Or(q.UserID, stored.UserID) // a restored one may name the order's new owner

	return Found{
		Source: FromRedis, State: stateOf(stored), Scope: p.scope, ReservationID: p.id, OrderID: stored.OrderID, Reservation: stored,
		RequestID: stored.RequestID,
	}, nil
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
	case p.mayBeLost():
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
