package reselling

import (
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stock/allocator"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// read counts a version, and reads the holders' orders in the same snapshot. It returns no reading if somebody has
// booked meanwhile.
func (s *sweep) read(ctx context.Context, v *version, holders []reservation.Member) (*allocator.Reading, error) {
	written := s.timeWriting()
	defer written()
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

	v.excess = r.Chain.Shortfall(v.Version)
	v.mayOwe = r.Chain.Debt() > 0
	if err != nil || !r.HasRow {
		return &r, err
	}
	// What is booked was read before the snapshot.
	now, err := s.postgres.WatchedCounters(ctx, []reservation.VersionID{v.VersionID})
	if err != nil || now[v.VersionID].Revision != r.Corrections.Revision {
		return nil, err
	}
	v.waiver = waiverOf(r.Offer)
	return &r, nil
}

// passGate returns, by scope, the cancelled orders that are ripe and meet no obstacle. The others wait.
func (s *sweep) passGate(v *version, cancelled []reservation.Member, r *allocator.Reading, ripe func(reservation.Member) bool) map[reservation.Scope][]reservation.Member {
	due := map[reservation.Scope][]reservation.Member{}
	for _, m := range cancelled {
		switch o := s.obstacleIn(v, m.Scope, r); {
		case o.reason != "":
			s.wait(o.reason, o.detail, m)
		case !ripe(m):
			s.wait(ReasonGrace, "", m)
		default:
			due[m.Scope] = append(due[m.Scope], m)
		}
	}
	return due
}

// obstacle is why no unit of a bucket may be returned. The zero value is none.
type obstacle struct {
	reason Reason
	detail string
}

// obstacleIn is the gate of all returns: the shop's counter differs from its orders by just what is booked, no correction
// is due, and the bucket is not short. A lower total is no obstacle if [sweep.writeOff] may precede each return. Returning only
// as many as the shop has back would not do, since two passes at once could each spend the same unit. Without the view of the
// shop's stock, returns.enabled is the shop's word for the first two.
func (s *sweep) obstacleIn(v *version, scope reservation.Scope, r *allocator.Reading) obstacle {
	if r == nil {
		return s.obstacleUnread(scope.VersionID())
	}

	unread := isUnread(scope, r)
	unbooked := r.HasRow && r.Difference() != r.Corrections.Difference

	switch {
	case r.LacksRow && !v.ended: // after the end, a shop may delete or reset the row
		return obstacle{reason: ReasonNoStockRow}
	case r.Unknown > 0 && (unread || unbooked):
		return obstacle{reason: ReasonUnknownStatus}
	case unread:
		return obstacle{reason: ReasonUnreadable}
	case unbooked && r.Unplaced > 0:
		return obstacle{reason: ReasonNoVersion}
	case s.onlyForOrders(v, scope):
		return s.obstacleAfterSelling(scope, r)
	case unbooked:
		return obstacleOfRow(r.Offer)
	case v.refusesWriteOff:
		return obstacle{reason: ReasonOffersTooMany}
	default:
		return obstacleInRedis(scope, r)
	}
}

// isUnread reports whether a count that the gate needs has failed. A stock row needs that of the whole version.
func isUnread(scope reservation.Scope, r *allocator.Reading) bool {
	return r.Buckets[scope.Bucket].Unread != nil || (r.HasRow && r.Unread != nil)
}

// obstacleAfterSelling does not compare the counter with the orders: those may be archived, and no pass records a
// difference any more. The unit never goes on sale, and [sweep.dropUnneeded] compares both with the version's stock.
func (s *sweep) obstacleAfterSelling(scope reservation.Scope, r *allocator.Reading) obstacle {
	if s.closed[scope] && r.Unplaced > 0 {
		return obstacle{reason: ReasonNoVersion}
	}
	if slices.Contains(r.Short, scope.Bucket) {
		return obstacle{reason: ReasonShort}
	}
	return obstacle{}
}

func obstacleInRedis(scope reservation.Scope, r *allocator.Reading) obstacle {
	switch plan := r.Plan(true, ledger.Permission{}); {
	case plan.Lacks() > plan.TooMany: // units must be withheld or repaid first
		return obstacle{reason: ReasonOffersTooMany}
	case slices.Contains(r.Short, scope.Bucket):
		return obstacle{reason: ReasonShort}
	case r.Unreachable:
		return obstacle{reason: ReasonWithdrawal}
	default:
		return obstacle{}
	}
}

// obstacleUnread is what this pass knows of a version that it has not counted.
func (s *sweep) obstacleUnread(v reservation.VersionID) obstacle {
	if at := slices.IndexFunc(s.unbooked, func(u unbooked) bool { return u.version == v }); at >= 0 {
		return s.unbooked[at].obstacle
	}
	return obstacle{reason: ReasonGrace}
}

// obstacleOfRow describes a difference that is not booked.
func obstacleOfRow(offer stockcount.Offer) obstacle {
	if reason := reasonOfShortage(offer.Chain, offer.Difference()); reason != "" {
		return obstacle{reason, texts.FreeStock(offer.WholeRow().Free(), offer.Offered())}
	}

	return obstacleOfCounter(offer.Sold, offer.Difference(), offer.Corrections.Difference)
}

// reasonOfShortage is empty if the counter can be set beside the orders: it counts nothing else, or is too low even for them.
func reasonOfShortage(chain ledger.Chain, difference int64) Reason {
	switch {
	case !chain.LacksOwnCounter() || difference < 0:
		return ""
	case difference == 0: // the shortage is over, which is booked after the grace
		return ReasonGrace
	default:
		return ReasonShopHasFewer
	}
}

func obstacleOfCounter(sold, difference, corrections int64) obstacle {
	o := obstacle{ReasonSoldAbove, texts.SoldCounter(sold, sold-difference)}
	if difference < corrections {
		o.reason = ReasonSoldBelow
	}
	return o
}
