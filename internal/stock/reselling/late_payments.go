package reselling

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/stock/allocator"
	"github.com/seckill/reconciler/reservation"
)

// serveLatePayments finds the orders that were cancelled in the last pass and are not any more. If their unit was
// returned, they get one that is available, or else the next that comes free.
func (s *sweep) serveLatePayments(ctx context.Context, versions []*version) error {
	now := map[reservation.VersionID]map[reservation.Ref]int{}
	var suspects []reservation.Ref
	for _, v := range versions {
		lines := map[reservation.Ref]int{} // counted, because one active line is enough to need a unit
		for _, o := range v.lines {
			lines[reservation.Ref{Scope: v.scopeOf(o), ID: o.ReservationID}]++
		}
		for ref, before := range s.cancelledLines[v.VersionID] {
			if lines[ref] < before && reservation.ValidateID(ref.ID) == nil {
				suspects = append(suspects, ref)
			}
		}
		now[v.VersionID] = lines
	}
	if !s.act || len(versions) == 0 {
		s.cancelledLines = nil
		return nil
	}
	written := s.timeWriting()
	defer written()
	missed, err := s.paidUnwatched(ctx, versions, now)
	if err != nil {
		return err
	}
	suspects = append(suspects, missed...)
	if err := s.alloc.Note(ctx, s.withoutAbandoned(ctx, suspects)); err != nil {
		return err // the next pass finds them again
	}
	s.cancelledLines = now
	return s.serveWaitingOrders(ctx, versions)
}

func (s *sweep) serveWaitingOrders(ctx context.Context, versions []*version) error {
	served, err := s.alloc.Serve(ctx, idsOfVersions(versions))
	s.out.Served += served

	return err
}

// paidUnwatched covers the versions that the last pass did not watch, as after a restart. It lists their orders whose
// unit was returned, and that are no longer cancelled.
func (s *sweep) paidUnwatched(ctx context.Context, versions []*version, cancelled map[reservation.VersionID]map[reservation.Ref]int) ([]reservation.Ref, error) {
	var scopes []reservation.Scope
	for _, v := range versions {
		if s.cancelledLines[v.VersionID] == nil {
			scopes = append(scopes, v.selling...)
			scopes = append(scopes, v.closed...)
		}
	}
	if len(scopes) == 0 {
		return nil, nil
	}
	returned, err := s.postgres.Returned(ctx, scopes)
	return slices.DeleteFunc(returned, func(ref reservation.Ref) bool { return cancelled[ref.Scope.VersionID()][ref] > 0 }), err
}

// withoutAbandoned drops the orders of closed or drained buckets that Redis has lost. None of those has a hash, or can get one.
func (s *sweep) withoutAbandoned(ctx context.Context, refs []reservation.Ref) []reservation.Ref {
	lost := map[reservation.Scope]bool{}
	for _, ref := range refs {
		if s.needsNoKeys[ref.Scope] {
			lost[ref.Scope] = false
		}
	}
	if len(lost) == 0 {
		return refs
	}
	scopes := slices.Collect(maps.Keys(lost))
	for i, stock := range s.redis.Snapshots(ctx, scopes) {
		lost[scopes[i]] = stock.Err == nil && !stock.Configured()
	}
	return slices.DeleteFunc(refs, func(ref reservation.Ref) bool { return lost[ref.Scope] })
}

// watchedAfterEnd is how long each pass still looks for late payments. Later ones are left to reconciliation, so that
// past sales do not slow down the running ones.
const watchedAfterEnd = time.Hour

// watchedScopes omits ended and closed sales, except those in which an order waits for a unit or may soon do so.
func (s *sweep) watchedScopes(ctx context.Context) (_ []pgstore.RegisteredScope, err error) {
	if s.act {
		if s.awaited, err = s.postgres.VersionsWithWaitingOrders(ctx); err != nil {
			return nil, err
		}
	}
	filter := pgstore.ScopeFilter{Selection: s.in, States: opened, Live: true}
	if len(s.awaited) == 0 {
		filter.EndsAfter = s.began.Add(-watchedAfterEnd) // most of a shop's scopes ended earlier
	}
	registered, err := s.postgres.Registry.Scopes(ctx, filter)
	return slices.DeleteFunc(registered, func(r pgstore.RegisteredScope) bool {
		return s.isOver(r) && !slices.Contains(s.awaited, r.Scope.VersionID())
	}), err
}

// isOver reports whether a scope needs no more passes, unless an order waits in it.
func (s *sweep) isOver(r pgstore.RegisteredScope) bool {
	if s.act && s.resells {
		return s.began.Sub(stoppedAt(r)) > watchedAfterEnd
	}
	return s.hasEnded(r)
}

func (s *sweep) hasEnded(r pgstore.RegisteredScope) bool { return r.EndedBy(s.began) }

// stoppedAt is when the scope stops selling, by its end or its close.
func stoppedAt(r pgstore.RegisteredScope) time.Time {
	if r.State == reservation.ScopeClosed && r.UpdatedAt.Before(r.EndsAt) {
		return r.UpdatedAt
	}
	return r.EndsAt
}

// onlyForOrders reports whether no buyer can get the units of the scope's cancelled orders. A waiting order still can: the
// quota counts only active orders, so it may have been admitted in a cancelled one's place.
func (s *sweep) onlyForOrders(v *version, scope reservation.Scope) bool {
	return !s.resells || v.ended || s.closed[scope]
}

// neededByOrders separates the spare units that waiting orders can take from the others.
func (s *sweep) neededByOrders(ctx context.Context, v *version, r *allocator.Reading, spare []reservation.Member) (needed, others []reservation.Member, _ error) {
	if !slices.Contains(s.awaited, v.VersionID) {
		return nil, spare, nil
	}

	var movable []reservation.Member
	for scope, members := range byScope(spare) {
		// A unit that cannot move must not be chosen over one that can.
		reason, detail, err := s.halt(ctx, scope)
		s.fail(err)

		if reason != "" {
			s.wait(reason, detail, members...)
		} else {
			movable = append(movable, members...)
		}
	}

	places, err := s.alloc.NeededByOrders(ctx, v.VersionID, returnsOf(movable), r.Shortfall())
	for i, m := range movable {
		if slices.Contains(places, i) {
			needed = append(needed, m)
		} else {
			others = append(others, m)
		}
	}
	return needed, others, err
}

func byScope(members []reservation.Member) map[reservation.Scope][]reservation.Member {
	groups := map[reservation.Scope][]reservation.Member{}
	for _, m := range members {
		groups[m.Scope] = append(groups[m.Scope], m)
	}
	return groups
}
