package returns

import (
	"context"

	"github.com/seckill/reconciler/reservation"
)

// serveLatePayments finds the orders that were cancelled in the last pass and are not any more. If their unit was
// returned, they get one that is available, or else the next that comes free.
//
// What a restart misses here is found by the next quick comparison.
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
		s.cancelledLines = now
		return nil
	}
	written := s.timeWriting()
	defer written()
	if err := s.keeper.Note(ctx, suspects); err != nil {
		return err // the next pass finds them again
	}
	s.cancelledLines = now
	return s.keeper.Serve(ctx, idsOfVersions(versions))
}

func idsOfVersions(versions []*version) []reservation.VersionID {
	ids := make([]reservation.VersionID, len(versions))
	for i, v := range versions {
		ids[i] = v.VersionID
	}
	return ids
}
