package returns

import (
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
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
	if err := s.keeper.Note(ctx, append(suspects, missed...)); err != nil {
		return err // the next pass finds them again
	}
	s.cancelledLines = now
	return s.keeper.Serve(ctx, idsOfVersions(versions))
}

// paidUnwatched covers the versions that the last pass did not watch, as after a restart. It lists their orders whose
// unit was returned, and that are no longer cancelled.
func (s *sweep) paidUnwatched(ctx context.Context, versions []*version, cancelled map[reservation.VersionID]map[reservation.Ref]int) ([]reservation.Ref, error) {
	var scopes []reservation.Scope
	for _, v := range versions {
		if s.cancelledLines[v.VersionID] == nil {
			scopes = append(scopes, v.selling...)
		}
	}
	if len(scopes) == 0 {
		return nil, nil
	}
	returned, err := s.Postgres.Returned(ctx, scopes)
	return slices.DeleteFunc(returned, func(ref reservation.Ref) bool { return cancelled[ref.Scope.VersionID()][ref] > 0 }), err
}

// watchedAfterEnd is how long each pass still looks for late payments. Later ones are left to reconciliation, so that
// past sales do not slow down the running ones.
const watchedAfterEnd = time.Hour

// withoutPast drops the scopes of ended sales, except those in which an order waits for a unit or may soon do so.
func (s *sweep) withoutPast(ctx context.Context, registered []pgstore.RegisteredScope) (_ []pgstore.RegisteredScope, err error) {
	if !s.act || !slices.ContainsFunc(registered, s.hasEnded) {
		return slices.DeleteFunc(registered, s.hasEnded), nil
	}
	s.awaited, err = s.Postgres.VersionsWithWaitingOrders(ctx)
	return slices.DeleteFunc(registered, func(r pgstore.RegisteredScope) bool {
		return s.began.Sub(r.EndsAt) > watchedAfterEnd && !slices.Contains(s.awaited, r.Scope.VersionID())
	}), err
}

func (s *sweep) hasEnded(r pgstore.RegisteredScope) bool { return !r.EndsAt.After(s.began) }

// neededByOrders keeps the due units that waiting orders can take. After the end of a sale no others are returned.
func (s *sweep) neededByOrders(ctx context.Context, v *version, due map[reservation.Scope][]reservation.Member) map[reservation.Scope][]reservation.Member {
	var all []reservation.Member
	for _, scope := range v.scopes {
		// A unit that cannot move must not be chosen over one that can.
		reason, detail, err := s.halt(ctx, scope)
		s.fail(err)
		if reason != "" {
			s.wait(reason, detail, due[scope]...)
		} else {
			all = append(all, due[scope]...)
		}
	}
	places, err := s.keeper.NeededByOrders(ctx, v.VersionID, returnsOf(all))
	s.fail(err)
	needed := map[reservation.Scope][]reservation.Member{}
	for _, i := range places {
		needed[all[i].Scope] = append(needed[all[i].Scope], all[i])
	}
	return needed
}
