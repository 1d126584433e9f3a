package reselling

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// pageSize is how many reservations go into one round trip to Redis, and into one audit entry.
const pageSize = 500

// onSale are the states in which somebody can still buy a returned unit.
var onSale = []string{reservation.ScopeActive, reservation.ScopePaused}

// opened adds the state in which only a waiting order can get one.
var opened = []string{reservation.ScopeActive, reservation.ScopePaused, reservation.ScopeClosed}

// version is a version that is on sale, or is watched for late payments.
type version struct {
	reservation.VersionID
	buckets   int64
	ended     bool                // its units are returned only to waiting orders
	selling   []reservation.Scope // its scopes that are not closed
	closed    []reservation.Scope // its closed scopes, whose units are returned only to waiting orders
	scopes    []reservation.Scope // those of both whose cancelled orders may give up a unit
	cancelled map[reservation.Scope][]reservation.Ref
	lines     []pgstore.OrderRef // the inactive lines of its orders

	stock      pgstore.VersionStock // zero unless this sweep has reviewed it
	mayHaveGap bool                 // apart from the units that cancelled orders hold

	tally    *tallyReading // nil unless this sweep has counted it
	holds    bool          // a cancelled order still holds a unit
	restocks restocks      // zero until it is judged
}

// sells reports whether somebody can still buy its units.
func (v *version) sells() bool { return !v.ended && len(v.selling) > 0 }

// locate groups the reservations of orders by their scopes, each once.
func (v *version) locate(orders []pgstore.OrderRef) map[reservation.Scope][]reservation.Ref {
	refs, seen := map[reservation.Scope][]reservation.Ref{}, map[string]bool{}
	for _, o := range orders {
		if scope := v.scopeOf(o); !seen[o.ReservationID] && reservation.ValidateID(o.ReservationID) == nil {
			seen[o.ReservationID], refs[scope] = true, append(refs[scope], reservation.Ref{Scope: scope, ID: o.ReservationID})
		}
	}
	return refs
}

func (v *version) scopeOf(o pgstore.OrderRef) reservation.Scope {
	if o.Bucket < 0 {
		return v.Scope(reservation.BucketOf(v.ActivityID, v.SKUID, o.UserID, v.buckets))
	}
	return v.Scope(o.Bucket)
}

// watchedVersions asks only PostgreSQL, so versions without cancelled orders cost Redis nothing.
func (s *sweep) watchedVersions(ctx context.Context) (versions []*version, err error) {
	if err := s.begin(ctx); err != nil {
		return nil, err
	}
	registered, err := s.watchedScopes(ctx)
	registered = slices.DeleteFunc(registered, func(r pgstore.RegisteredScope) bool { return !s.handles(r.Scope) })
	if err != nil || len(registered) == 0 {
		return nil, err
	}
	var ids []reservation.VersionID
	for _, r := range registered { // sorted by version
		if id := r.Scope.VersionID(); len(ids) == 0 || ids[len(ids)-1] != id {
			ids = append(ids, id)
			versions = append(versions, &version{VersionID: id, buckets: r.Buckets, ended: true})
		}
		v := versions[len(versions)-1]
		v.ended = v.ended && s.hasEnded(r)
		s.needsNoKeys[r.Scope] = !r.NeedsKeys()
		if r.State == reservation.ScopeClosed {
			v.closed = append(v.closed, r.Scope)
			s.closed[r.Scope] = true
		} else {
			v.selling = append(v.selling, r.Scope)
		}
	}

	s.shared = skuOf(ids[0]) != skuOf(ids[len(ids)-1])
	mayReturn := slices.DeleteFunc(slices.Clone(versions), func(v *version) bool {
		return !s.resells && !slices.Contains(s.awaited, v.VersionID)
	})
	err = s.readTogether(ctx, mayReturn, func(some []*version) error { return s.findCancelled(ctx, some) })

	return slices.DeleteFunc(versions, s.timedOut), err
}

// findCancelled gives the versions their cancelled orders.
func (s *sweep) findCancelled(ctx context.Context, versions []*version) error {
	lines, err := s.postgres.CancelledLines(ctx, idsOfVersions(versions))
	if err != nil {
		return err
	}
	for _, v := range versions {
		v.lines = lines[v.VersionID]
		v.cancelled = v.locate(v.lines)
		v.scopes = slices.DeleteFunc(slices.Concat(v.closed, v.selling), func(scope reservation.Scope) bool {
			return len(v.cancelled[scope]) == 0 || s.onlyForOrders(v, scope) && !slices.Contains(s.awaited, v.VersionID)
		})
	}
	return nil
}

// settledOrders are a scope's cancelled orders that hold no unit. They soon make up most cancelled orders, so they
// are not read in every pass.
type settledOrders struct {
	readAt        map[string]time.Time
	returnedTotal int64
}

// sparingSettled lets a count take the settled orders as they are remembered, and not ask Redis for each of them.
type sparingSettled struct {
	*redisstore.Store
	settled map[reservation.Scope]settledOrders
}

// Held is part of [stockcount.Stocks].
func (s sparingSettled) Held(ctx context.Context, refs []reservation.Ref) []stockcount.HeldReply {
	var at []int
	var open []reservation.Ref
	for i, ref := range refs {
		if _, settled := s.settled[ref.Scope].readAt[ref.ID]; !settled {
			at, open = append(at, i), append(open, ref)
		}
	}
	replies := make([]stockcount.HeldReply, len(refs))
	for i, reply := range s.Store.Held(ctx, open) {
		replies[at[i]] = reply
	}
	return replies
}

// rereadAfter is how long an order counts as settled. A repair or a repeated request can give it a hash again.
// A pass rereads only the oldest page of a scope, so that tens of thousands do not hold up a return.
const rereadAfter = time.Minute

// versionsAtOnce is how many versions share the round trips in which their hashes are read.
const versionsAtOnce = 100

// readHolders returns the reservations of cancelled orders that still hold a unit, by version.
func (s *sweep) readHolders(ctx context.Context, versions []*version) map[reservation.VersionID][]reservation.Member {
	holders := map[reservation.VersionID][]reservation.Member{}
	for page := range slices.Chunk(s.mayHold(ctx, versions), pageSize) {
		for i, m := range s.redis.Members(ctx, page) {
			switch scope := page[i].Scope; {
			case m.Err != nil:
				s.fail(m.Err)
			case m.Missing, m.Reservation.Status == reservation.StatusReleased:
				s.stillSettled[scope].readAt[m.ID] = time.Now()
			default:
				holders[scope.VersionID()] = append(holders[scope.VersionID()], m.Member)
			}
		}
	}
	return holders
}

// mayHold lists the cancelled orders that are not known to be settled, in the scopes that Redis has on sale
// and the closed ones that it has not lost.
func (s *sweep) mayHold(ctx context.Context, versions []*version) (refs []reservation.Ref) {
	var scopes []reservation.Scope
	var cancelled [][]reservation.Ref
	for _, v := range versions {
		for _, scope := range v.scopes {
			scopes, cancelled = append(scopes, scope), append(cancelled, v.cancelled[scope])
		}
	}
	for i, stock := range s.redis.Snapshots(ctx, scopes) {
		if s.fail(stock.Err); stock.Err == nil && (slices.Contains(onSale, string(stock.State)) || s.closed[scopes[i]] && stock.Configured()) {
			refs = append(refs, s.unsettled(scopes[i], stock.ReturnedTotal, cancelled[i])...)
		}
	}
	return refs
}

// unsettled picks the reservations to read, and keeps the others settled.
func (s *sweep) unsettled(scope reservation.Scope, returnedTotal int64, refs []reservation.Ref) (open []reservation.Ref) {
	before, now := s.settled[scope], settledOrders{map[string]time.Time{}, returnedTotal}
	failedOver := returnedTotal < before.returnedTotal
	var old []reservation.Ref
	for _, ref := range refs {
		at, settled := before.readAt[ref.ID]
		if !settled || failedOver {
			open = append(open, ref)
		} else if now.readAt[ref.ID] = at; time.Since(at) >= rereadAfter {
			old = append(old, ref)
		}
	}
	slices.SortFunc(old, func(a, b reservation.Ref) int { return now.readAt[a.ID].Compare(now.readAt[b.ID]) })
	for _, ref := range old[:min(len(old), pageSize)] {
		delete(now.readAt, ref.ID)
		open = append(open, ref)
	}
	s.stillSettled[scope] = now
	return open
}

// Unsold counts the cancelled orders that still hold a unit, in some versions with so many buckets each. Unlike [Reseller.Look],
// it does not ask whether they could be returned.
func Unsold(ctx context.Context, redis *redisstore.Store, postgres *pgstore.Store, buckets map[reservation.VersionID]int64) (map[reservation.VersionID]int, error) {
	lines, err := postgres.CancelledLines(ctx, slices.Collect(maps.Keys(buckets)))
	if err != nil {
		return nil, err
	}
	var refs []reservation.Ref
	for id, orders := range lines {
		for _, ofScope := range (&version{VersionID: id, buckets: buckets[id]}).locate(orders) {
			refs = append(refs, ofScope...)
		}
	}
	units := map[reservation.VersionID]int{}
	for page := range slices.Chunk(refs, pageSize) {
		if err := countUnsold(ctx, postgres, redis.Members(ctx, page), units); err != nil {
			return nil, err
		}
	}
	return units, nil
}

func countUnsold(ctx context.Context, postgres *pgstore.Store, read []redisstore.MemberReply, units map[reservation.VersionID]int) error {
	var holders []reservation.Member
	for _, m := range read {
		if m.Err != nil {
			return m.Err
		}
		if !m.Missing && m.Reservation.Status != reservation.StatusReleased {
			holders = append(holders, m.Member)
		}
	}
	records, err := postgres.Records(ctx, idsOf(holders))
	for _, m := range holders { // an order of which only one line is cancelled keeps its unit rightly
		if order := reservation.ClassifyOrders(m.Scope, m.Reservation.UserID, records[m.ID]); order.State == reservation.OrderExists && !order.Active {
			units[m.Scope.VersionID()]++
		}
	}
	return err
}
