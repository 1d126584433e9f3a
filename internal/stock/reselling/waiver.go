package reselling

import (
	"context"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// waiver is the evidence for lifting the default returns.max_return. That limit guards against an order view that calls paid
// orders cancelled. Such orders restock nothing, so a stock row that has followed the cancellations speaks against them.
type waiver struct {
	agrees bool // the row matches the active orders, but for a difference that needs no approval
	agreed bool // the same, by the difference that was last recorded

	// needsAllRounds means that the counter includes earlier rounds, whose orders are counted only if the limit would halt.
	needsAllRounds bool
	total          int64 // sets the tolerance
}

// waiverOf believes no number that merely repeats the orders. If 30 paid orders seem cancelled, a row with 470 spare units
// shows no shortage, and an inherited one takes them for earlier sales.
func waiverOf(o stockcount.Offer) waiver {
	w := waiver{total: o.Total, needsAllRounds: o.Chain.EarlierSales() > 0}
	w.agrees = w.tolerates(o.Difference()) && !w.needsAllRounds && o.Chain.Surplus() <= 0
	w.agreed = w.tolerates(o.Corrections.Difference)

	return w
}

func (w waiver) tolerates(difference int64) bool {
	return ledger.MayCorrectAutomatically(difference, 0, w.total)
}

// waivesLimit reports whether the scope may return more units than max_return allows.
func (s *sweep) waivesLimit(ctx context.Context, v *version, scope reservation.Scope) (bool, error) {
	if s.policy.MaxReturn != config.Default().Returns.MaxReturn {
		return false, nil
	}

	// A closed bucket's orders may be archived, and its units go only to waiting orders.
	if s.closed[scope] && v.waiver.agreed {
		return true, nil
	}

	if v.waiver.needsAllRounds {
		difference, found, err := s.postgres.DifferenceOfAllRounds(ctx, v.VersionID)
		if err != nil {
			return false, err
		}

		v.waiver.agrees = found && v.waiver.tolerates(difference)
		v.waiver.needsAllRounds = false
	}

	return v.waiver.agrees, nil
}
