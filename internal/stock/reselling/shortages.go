package reselling

import (
	"context"
	"errors"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stock/allocator"
	"github.com/seckill/reconciler/internal/stores/pgstore"
)

// Regular orders never let the shortage of a view of the free units stand still. So the daemon acts on what all counts of one
// grace agree on: counts of 12, 40 and 15 prove a shortage of 12.

// reviewShortage is [sweep.reviewDifference] for such a view.
func (s *sweep) reviewShortage(ctx context.Context, v *version, c pgstore.ShopCounter, d pgstore.Difference) (err error) {
	lasting := standing{units: d.Units, since: time.Now()}
	if earlier, known := s.standing[v.VersionID]; known && sameSide(earlier.units, d.Units, c.Difference) {
		lasting = standing{units: min(earlier.units, d.Units), since: earlier.since}
	}
	s.stillStanding[v.VersionID] = lasting

	u := describeDifference(v, c, d)
	switch {
	case time.Since(lasting.since) < s.policy.Grace:
	case !s.mayBookShortage(lasting.units, c.Difference, d.Chain):
		u.needsOperator = true
	default:
		err = s.followShortage(ctx, v, lasting.units)
		u.needsOperator = errors.Is(err, allocator.ErrNeedsOperator)
	}

	if _, remains := s.stillStanding[v.VersionID]; remains && u.reason != ReasonGrace {
		s.unbooked = append(s.unbooked, u)
	}

	return err
}

// sameSide reports whether two counts are both above what is booked, or both below.
func sameSide(a, b, booked int64) bool { return min(a, b) > booked || max(a, b) < booked }

func (s *sweep) mayBookShortage(units, booked int64, chain ledger.Chain) bool {
	accepted := max(booked, chain.Last().Withheld) // after a delivery, more may be withheld than is booked

	return s.settings().Stock.Follow == config.FollowDown || ledger.MayCorrectAutomatically(units, accepted, chain.Quota())
}

// followShortage counts again and books the shortage. smallest is the lowest count of the grace.
func (s *sweep) followShortage(ctx context.Context, v *version, smallest int64) error {
	plan, err := s.bookShortage(ctx, v, smallest)
	if plan == nil {
		return err
	}

	if counted := plan.Seen.Difference(); counted != plan.Difference { // the rest begins its own grace
		s.followed[v.VersionID] = true
		s.stillStanding[v.VersionID] = standing{units: counted, since: time.Now()}
		return nil
	}

	delete(s.stillStanding, v.VersionID)
	if plan.Units() == 0 && plan.Seen.Corrections.Withheld > 0 { // putting back takes a second count
		_, err = s.correct(ctx, v, plan.Difference)
	}

	return err
}

// bookShortage returns the plan that it has booked, if any.
func (s *sweep) bookShortage(ctx context.Context, v *version, smallest int64) (*allocator.Plan, error) {
	if may, err := s.mayChangeStock(ctx, v); !may {
		return nil, err
	}

	written := s.timeWriting()
	defer written()

	plan, err := s.keeper.Plan(ctx, v.VersionID, ledger.Permission{Book: true})
	if err != nil || !sameSide(smallest, plan.Difference, plan.Seen.Corrections.Difference) {
		return nil, err
	}

	plan.Plan = s.provenPart(plan, smallest)
	if err := s.keeper.CorrectAutomatically(ctx, plan); err != nil {
		return nil, err
	}

	return &plan, nil
}

// provenPart takes no unit off sale for growth that has not lasted. But no unit goes back on sale until the whole shortage is
// booked, so that growth is booked too if due returns make up for it. With counts of 12 and 15 and 10 due returns, it books 15,
// and 7 of the 10 go on sale. With 2 due returns it books 12, and both wait, because the shop lacks their units.
func (s *sweep) provenPart(plan allocator.Plan, smallest int64) ledger.Plan {
	booked := plan.Seen.Corrections.Difference
	if plan.Difference < booked {
		return plan.Plan
	}

	var due int64
	for hash, since := range s.cancelledSince {
		if hash.Scope.VersionID() == plan.Version && time.Since(since) >= s.policy.Grace {
			due++
		}
	}
	due = min(due, plan.Seen.Holding) // the last sweep may have returned them

	unproven := min(plan.Difference-smallest, -plan.Withheld)
	if unproven <= due && s.mayBookShortage(plan.Difference, booked, plan.Seen.Chain) {
		return plan.Plan
	}

	return plan.BookingAtMost(smallest, plan.Seen.Holding)
}
