package client

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// placesPerRead keeps a shared read well under a millisecond of Redis's time, since it bypasses the call limit.
const placesPerRead = 256

// retryReads are the reads that retries share, to find what they have won in other versions.
type retryReads struct {
	redis    *sharedReads[*search]
	versions *sharedReads[*versionCheck]
}

func (g *Gateway) newRetryReads() retryReads {
	searches := newSharedReads(placesPerRead, withinBudgets(g, g.searchOtherVersions))
	searches.linger = g.searchLinger

	return retryReads{
		redis:    searches,
		versions: newSharedReads(maxQueued, withinBudgets(g, g.checkVersions)),
	}
}

// searchLinger lets a crowd that gets the retry check gather for its search too. After a roll, a round trip for each
// request would cost Redis several times as much as the check.
func (g *Gateway) searchLinger(callers int) time.Duration {
	if callers >= fullCheck || int64(g.now()) >= g.admission.checkingUntil.Load() {
		return 0
	}

	return 3 * time.Millisecond
}

// withinBudgets gives a read as much time as a purchase's calls, and the same access to connections.
func withinBudgets[T any](g *Gateway, read func(context.Context, ...T)) func(context.Context, ...T) {
	return func(ctx context.Context, items ...T) {
		e := g.newExchange(worstCaseBudgets * g.o.Budget)
		defer e.close()
		ctx, cancel := e.socketContext(ctx)
		defer cancel()
		read(forPurchase(ctx), items...)
	}
}

// readWait is how long a retry waits for a shared read.
func (g *Gateway) readWait() time.Duration { return max(g.o.QueueWait, worstCaseBudgets*g.o.Budget) }

// findInOtherVersions keeps one click from taking a unit in two versions. It reports whether it has set the answer.
func (g *Gateway) findInOtherVersions(ctx context.Context, t *try, versions skuVersions) bool {
	if versions.undecided() {
		t.answer.Err = t.busy(KindScopeUnknown, versions.err)
		return true
	}
	if len(versions.all) == 0 {
		return false
	}
	t.newest = versions.newest()
	versions.all = slices.DeleteFunc(slices.Clone(versions.all), func(s Sale) bool { return !versions.sells(s) && !g.retentions.retained(s) })
	if !slices.ContainsFunc(versions.all, func(s Sale) bool { return !versions.sells(s) }) {
		return false
	}
	r := t.answer.Request
	s := newSearch(r.query(), versions)
	if err := g.retryReads.redis.do(ctx, r.ActivityID, s, len(s.places), g.readWait()); err != nil {
		t.searchFailed(ctx, err)
		return true
	}
	if g.o.Orders != nil && s.atDeadEnd() && s.best().rank() <= rankMissing { // its reads cover all versions, and are paced
		t.sale, t.answer.Code = g.state(versions.onSale), lua.ReserveConfigMissing
		t.answer.Err = t.busy(KindConfigMissing, errBucketMissing)
		return true
	}
	g.findInLostVersions(ctx, s)
	// A refusal in another version holds no unit, so the request may try the version on sale.
	if !slices.ContainsFunc(s.places, func(p place) bool { return p.age != onSale && p.rank() > rankRefused }) {
		return false
	}
	if best := s.best(); best.err != nil {
		t.searchFailed(ctx, best.err)
	} else {
		t.replay(best.found)
	}
	return true
}

// findInLostVersions asks PostgreSQL about earlier versions that Redis lacks. A failure is only logged: those versions
// have usually just expired, and purchases must not depend on PostgreSQL.
func (g *Gateway) findInLostVersions(ctx context.Context, s *search) {
	if g.o.Orders != nil && !s.holdsUnit() && s.lacksVersion() {
		_ = g.searchPostgres(ctx, s, g.readWait()/4)
	}
}

// searchOtherVersions reads in full only the searches with a trace in another version, and those that would ask
// PostgreSQL about a lost one. Most of a crowd has neither.
func (g *Gateway) searchOtherVersions(ctx context.Context, searches ...*search) {
	type trace struct {
		search *search
		place  *place
		result *redis.SliceCmd
	}
	var traces []trace
	reads, keys := g.newBucketReads(), map[reservation.Scope][]string{}
	for _, s := range searches {
		for i := range s.places {
			if p, id := &s.places[i], s.query.RequestID; p.age != onSale {
				traces = append(traces, trace{s, p, reads.of(ctx, p.scope).pipe.HMGet(ctx, g.keys.Request(p.scope, id), id)})
				keys[p.scope] = append(keys[p.scope], g.keys.Reservation(p.scope, p.id))
			}
		}
	}
	reservations := make(map[reservation.Scope]*redis.IntCmd, len(keys))
	for scope, keys := range keys {
		reservations[scope] = reads.of(ctx, scope).pipe.Exists(ctx, keys...)
	}
	reads.run(ctx)
	var traced []*search
	for _, t := range traces {
		exists := reservations[t.place.scope]
		if !reads.judge(ctx, t.place, t.result, exists) {
			continue
		}

		reads.distrustReplica(t.place)

		if t.result.Val()[0] != nil || exists.Val() > 0 || g.o.Orders != nil && t.place.incomplete && t.place.age == earlier {
			traced = append(traced, t.search)
		}
	}
	g.searchRedis(ctx, slices.Compact(traced)...)
}

func (t *try) searchFailed(ctx context.Context, err error) {
	kind := searchFailure(err)
	if ctx.Err() != nil {
		kind = KindCanceled
	}
	t.answer.Err = t.busy(kind, err)
}

// replay answers as reserve.lua would in the version where the request was found.
func (t *try) replay(found Found) {
	a := t.answer
	a.Scope = found.Scope
	a.ReserveReply = acceptedBefore(found.ReservationID)
	t.recorded = found.Source == FromPostgres
	switch {
	case found.State == StateOrderCancelled:
		a.Code, a.Status = lua.ReserveUserAlreadyReserved, string(found.State)
		a.Reservation = reservation.Reservation{OrderID: found.OrderID}
	case found.Source == FromRedis:
		a.Reservation = found.Reservation
	default:
		a.Reservation = cmp.Or(found.Reservation, t.reservation(found.ReservationID, ""))
		a.Reservation.Status = statusOf[found.State]
		a.Reservation.OrderID = found.OrderID
	}
}

// statusOf gives a reservation the status that [stateOf] turns into PostgreSQL's answer.
var statusOf = map[State]reservation.Status{
	StateOrderCreated: reservation.StatusOrderCreated,
	StateQueued:       reservation.StatusEnqueued,
	StateReleasing:    reservation.StatusReleasePending,
}

func acceptedBefore(id string) lua.ReserveReply {
	return lua.ReserveReply{Code: lua.ReserveAccepted, ReservationID: id, Remaining: lua.Missing, Status: string(StateQueued), Replay: true}
}
