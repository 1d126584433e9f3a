package reselling

import (
	"context"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// waiver is the evidence for lifting returns.max_return. That limit guards against an order view that calls paid
// orders cancelled. Such orders restock nothing, so a stock row that has followed the cancellations speaks against them.
type waiver struct {
	agrees bool // the row matches the active orders, but for a difference that needs no approval
	agreed bool // the same, by the difference that was last recorded

	// These two rows prove nothing by their difference, and are examined further only if the limit would halt.
	hasSurplus     bool
	needsAllRounds bool // the counter includes earlier rounds

	tally ledger.Tally
	total int64 // sets the tolerance
}

// waiverOf believes no number that merely repeats the orders. If 30 paid orders seem cancelled, a row with 470 spare units
// shows no shortage, and an inherited one takes them for earlier sales.
func waiverOf(o stockcount.Offer) waiver {
	w := waiver{total: o.Total, tally: o.Chain.Tally(), hasSurplus: o.Chain.Surplus() > 0, needsAllRounds: o.Chain.EarlierSales() > 0}
	w.agrees = w.tolerates(o.Difference())
	w.agreed = w.tolerates(o.Corrections.Difference)

	return w
}

func (w waiver) tolerates(difference int64) bool {
	return ledger.MayCorrectAutomatically(difference, 0, w.total)
}

// waivesLimit reports whether the scope may return more units than max_return allows.
func (s *sweep) waivesLimit(ctx context.Context, v *version, scope reservation.Scope) (bool, error) {
	if s.policy.MaxReturn.Hard() {
		return false, nil
	}

	// A closed bucket's orders may be archived, and its units go only to waiting orders.
	if s.closed[scope] && v.waiver.agreed {
		return true, nil
	}

	if w := &v.waiver; w.hasSurplus || w.needsAllRounds {
		agrees, err := s.showsRestocks(ctx, v)
		if err != nil {
			return false, err
		}

		w.agrees = agrees
		w.hasSurplus = false
		w.needsAllRounds = false
	}

	return v.waiver.agrees, nil
}

// showsRestocks examines a row that has a surplus, or counts earlier rounds.
func (s *sweep) showsRestocks(ctx context.Context, v *version) (bool, error) {
	before, err := s.postgres.Tally(ctx, v.VersionID)
	if err != nil {
		return false, err
	}

	fall, known := v.waiver.tally.FallSince(before)
	if v.waiver.hasSurplus {
		return known && fall == 0, nil
	}

	// On a row that was reset, an earlier round's orders can stand in for as many wrongly inactive ones.
	if !v.waiver.tolerates(fall) {
		return false, nil
	}

	difference, found, err := s.postgres.DifferenceOfAllRounds(ctx, v.VersionID)

	return found && v.waiver.tolerates(difference), err
}
