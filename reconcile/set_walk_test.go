//go:build integration

package reconcile_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// A large scope is read in lanes, and its orders by rows. Neither may lose a finding.
func TestLargeScope(t *testing.T) {
	const units, sound, damaged = 20_000, 10_000, 120
	s := one(t, 1)
	s.shrink(units, units, 0)
	s.sell(sound)
	bookings := s.reserve(damaged)
	s.order(bookings...)
	s.finish(bookings...)
	for _, b := range bookings[:damaged/2] {
		s.lose(b, true) // only its order leads to it
	}
	for _, b := range bookings[damaged/2:] {
		s.do("del", reservation.DefaultKeyspace.User(b.scope, b.user)) // only its request result does
	}
	// A scanned result stands in for a reservation's own only if its shard and its request are the right ones.
	odd := s.reserve(2)
	moved, renamed := odd[0], odd[1]
	result := s.redis.HGet(t.Context(), reservation.DefaultKeyspace.Request(moved.scope, moved.user), moved.user).Val()
	s.do("hset", reservation.DefaultKeyspace.RequestShard(moved.scope, reservation.RequestShard(moved.user)^1), moved.user, result)
	s.do("hdel", reservation.DefaultKeyspace.Request(moved.scope, moved.user), moved.user)
	s.order(odd...)
	s.finish(odd...)
	s.do("hset", reservation.DefaultKeyspace.Reservation(renamed.scope, renamed.id), "request_id", "another")
	o := s.deep()
	o.Batch = 500
	r := s.run(o)
	if got := r.Summary[reconcile.CheckRequestResultMismatch]; got != 3 {
		t.Errorf("%d findings about request results, want one in the wrong shard and two missing", got)
	}
	if r.Summary[reconcile.CheckLostReservation] != damaged/2 || r.Summary[reconcile.CheckUserMarkerMismatch] != damaged/2 || len(r.Incomplete) > 0 {
		t.Errorf("found %v, incomplete %+v", r.Summary, r.Incomplete)
	}

	// The shards of a resumed run were read before the damage, so they vouch for no order.
	late := s.deep()
	late.Checks = []string{reconcile.CheckUserMarkerMismatch}
	late.Resume = &reconcile.Resume{Progress: s.through(late.Checks, r.Scopes[0].Scope)}
	late.Resume.Progress.SKUs = nil
	if got := s.run(late).Summary[reconcile.CheckUserMarkerMismatch]; got != damaged/2 {
		t.Errorf("resumed after the shards: found %d, want %d", got, damaged/2)
	}

	// Lanes stop when the SKU's share of the time is over. This clock then stands still, so no stretch ends by itself.
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Hour)
	defer cancel()
	var looked atomic.Int64
	hurried, began := s.reconciler(), time.Now()
	hurried.SetClock(func() time.Time { return began.Add(time.Duration(min(looked.Load(), 1)) * 2 * time.Hour) })
	if _, err := hurried.Run(ctx, reconcile.Options{Checks: late.Checks, Progress: func(done, _ int64) { looked.Store(done) }}); err != nil || looked.Load() >= sound {
		t.Errorf("out of time: looked at %d members, error %v", looked.Load(), err)
	}

	// Where a lane fails, the position must stay before its shards, however far the other lanes have got.
	const broken = 50
	reached := 0
	o.CheckpointEvery = time.Nanosecond
	o.Resume = &reconcile.Resume{Progress: s.through([]string{reconcile.CheckUserMarkerMismatch}, r.Scopes[0].Scope)}
	o.Checks, o.Resume.Progress.Scopes[0].Shard = o.Resume.Progress.Selection.Checks, broken-10
	o.Checkpoint = func(_ context.Context, p reconcile.Progress) { reached = p.Scopes[0].Shard }
	s.do("set", reservation.DefaultKeyspace.RequestShard(s.scopes[0], broken), "no hash")
	if r := s.run(o); r.Verdict != reconcile.VerdictIncomplete || reached > broken {
		t.Errorf("with a broken shard: %s, position %d", r.Verdict, reached)
	}
}

// A long index is scanned while its orders are looked up. It has more pages than are read ahead.
func TestLongIndex(t *testing.T) {
	s := one(t, 1)
	s.shrink(stockcount.LongIndex+1, stockcount.LongIndex+1, 0)
	s.order(s.reserve(stockcount.LongIndex)[:200]...)
	o := s.options()
	o.Batch = 30
	s.want(s.run(o), "consistent", "b0 +0")
	s.leak(s.scopes[0], 1)
	s.want(s.run(o), "drift", "count_drift 0", "b0 +1")
	s.exec(`DROP VIEW seckill.order_evidence`)
	s.want(s.run(o), "incomplete", "postgres 0", "b0 ?")
}

// Indexes are skipped only when both are empty.
func TestLeftoverInOneIndexOfAFinishedSale(t *testing.T) {
	s := one(t, 1)
	bookings := s.reserve(40)
	s.order(bookings...)
	s.finish(bookings...)
	var queries []stockcount.MemberQuery
	for _, b := range bookings {
		queries = append(queries, stockcount.MemberQuery{Scope: b.scope, ID: b.id})
	}
	for _, index := range []reservation.Index{reservation.SendPending, reservation.ReservationExpiry} {
		s.do("zadd", reservation.DefaultKeyspace.Index(s.scopes[0], index), 1, bookings[0].id)
		if got := s.stocks.MemberStates(t.Context(), queries)[0]; got.InPending == got.InExpiry {
			t.Errorf("left in %s: %+v", index, got)
		}
		s.do("del", reservation.DefaultKeyspace.Index(s.scopes[0], index))
	}
}
