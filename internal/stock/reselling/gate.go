package reselling

import (
	"context"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/stock/allocator"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// read counts a version, and reads the holders' orders in the same snapshot. It returns no reading if somebody has
// changed the version's units meanwhile.
func (s *sweep) read(ctx context.Context, v *version, holders []reservation.Member) (*allocator.Reading, error) {
	counter := s.allocator.Counter()
	counter.Stocks = sparingSettled{s.redis, s.stillSettled}
	counter.Tries = 2

	var r allocator.Reading
	err := s.readAlone(ctx, v, func() (err error) {
		r, err = s.allocator.Read(ctx, counter, v.VersionID, idsOf(holders))
		if err == nil && r.Unknown == 0 && r.Unread != nil && stockcount.SourceOf(r.Unread) == stockcount.SourcePostgres {
			return r.Unread
		}
		return err
	})
	if err != nil {
		return nil, err
	}

	// The journal was read before the snapshot.
	stocks, err := s.postgres.Stocks(ctx, []reservation.VersionID{v.VersionID})
	if now := stocks[v.VersionID]; err != nil || now.Quota != r.Quota || now.Revision != r.Revision {
		return nil, err
	}
	return &r, nil
}

// countAsHolding corrects a count for cancelled orders that staff have moved to another bucket. It takes their units for idle
// ones, which are never returned. The offer stays the same.
func (s *sweep) countAsHolding(v *version, cancelled []cancellation, r *allocator.Reading) {
	if r == nil {
		return
	}

	var proven int64
	for _, c := range cancelled {
		if !s.onlyForOrders(v, c.Scope) {
			proven++
		}
	}

	if moved := min(proven-r.Holding, r.Idle); moved > 0 {
		r.Holding += moved
		r.Idle -= moved
	}
}

// passGate sorts the cancelled orders. The units of the due ones have room on sale, and the spare ones can only go to a waiting
// order. The others wait. room is what has lasted for the grace.
//
// Room goes to the lowest reservation ids. So two passes at once choose the same orders, and cannot each spend the same unit.
func (s *sweep) passGate(v *version, cancelled []cancellation, r *allocator.Reading, room int64) (due, spare []reservation.Member) {
	slices.SortFunc(cancelled, func(a, b cancellation) int { return strings.Compare(a.ID, b.ID) })
	awaited := slices.Contains(s.awaited, v.VersionID)
	var ahead int64

	for _, c := range cancelled {
		reason := s.obstacleIn(v, c.Scope, r)
		onSale := !s.onlyForOrders(v, c.Scope)

		switch {
		case s.only != nil && !s.only[reservation.Ref{Scope: c.Scope, ID: c.ID}]:
		case reason != "":
			s.wait(reason, "", c.Member)
		case c.ripe && onSale && ahead < room:
			due = append(due, c.Member)
		case (c.ripe || !awaited) && (!onSale || ahead >= r.Gap()):
			spare = append(spare, c.Member)
		default:
			s.wait(ReasonGrace, "", c.Member)
		}

		if onSale {
			ahead++
		}
	}
	return due, spare
}

// obstacleIn returns why no unit of a bucket may be returned, if anything.
func (s *sweep) obstacleIn(v *version, scope reservation.Scope, r *allocator.Reading) Reason {
	switch {
	case r == nil:
		return ReasonGrace
	case r.LacksRow && v.sells(): // afterwards, a shop may delete or reset the row
		return ReasonNoStockRow
	case s.onlyForOrders(v, scope):
		return s.obstacleAfterSelling(scope, r)
	case r.Unknown > 0:
		return ReasonUnknownStatus
	case r.Unread != nil:
		return ReasonUnreadable
	case r.Unplaced > 0:
		return ReasonNoVersion
	case len(r.Short) > 0:
		return ReasonShort
	case r.Unreachable:
		return ReasonWithdrawal
	default:
		return ""
	}
}

// obstacleAfterSelling asks less, because the unit never goes on sale.
func (s *sweep) obstacleAfterSelling(scope reservation.Scope, r *allocator.Reading) Reason {
	unread := r.Buckets[scope.Bucket].Unread != nil || (r.Row != nil && r.Unread != nil)

	switch {
	case unread && r.Unknown > 0:
		return ReasonUnknownStatus
	case unread:
		return ReasonUnreadable
	case s.closed[scope] && r.Unplaced > 0:
		return ReasonNoVersion
	case slices.Contains(r.Short, scope.Bucket):
		return ReasonShort
	default:
		return ""
	}
}
