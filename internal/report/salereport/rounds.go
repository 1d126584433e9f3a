package salereport

import (
	"slices"

	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/reconcile"
)

// kindReplaced is the kind of the [Adjustment] that lists a replaced round's unsold units.
const kindReplaced = "replaced"

// round is the versions of a SKU that rolls have joined. Each `sale create` begins another.
type round struct {
	last     *version
	units    figures.Units
	returned figures.Count // units of cancelled orders that went back on sale
	fresh    figures.Count // added units that do not come from earlier rounds
	opened   bool          // gateways were sent to it
	covered  bool          // a consistent reconciliation has found orders beyond a quota

	replaced bool
	lacked   figures.Count // withheld because of a row that earlier rounds draw on too
	unsold   figures.Count // see [correctRounds]
}

// addToRound adds a version to the round of its predecessor, or begins one. The versions come in order.
func addToRound(rounds []*round, v *version, share tally, delivered figures.Count) []*round {
	at := slices.IndexFunc(rounds, func(r *round) bool { return r.last.buckets[0].Successor == v.Version })
	if at < 0 {
		at = len(rounds)
		rounds = append(rounds, &round{})
	}

	r := rounds[at]
	r.last = v
	r.units.Add(share.Units)
	r.fresh += delivered
	r.returned += max(share.Daemon.Returned, 0)
	r.opened = r.opened || !v.buckets[0].CurrentSince.IsZero()

	found := v.counted.Reconciliation
	r.covered = r.covered || (found.Verdict == reconcile.VerdictConsistent && found.Findings[reconcile.CheckOversold] > 0)

	if v.sku.stock.RowServedEarlier[v.Version] {
		r.lacked += share.Units.Withheld
	}

	return rounds
}

// endReplacedRounds lists the unsold units of replaced rounds among the SKU's adjustments, and returns what to add to its units.
func (s *skuReading) endReplacedRounds(sku *SKU, rounds []*round) figures.Units {
	for i, r := range rounds {
		later := rounds[i+1:]
		superseded := slices.ContainsFunc(later, func(next *round) bool { return next.opened })
		r.replaced = superseded || (len(later) > 0 && figures.Ended(r.last.buckets))
	}

	correction := correctRounds(rounds)

	for _, r := range rounds {
		if r.unsold > 0 {
			sku.Adjustments = append(sku.Adjustments, Adjustment{Version: r.last.Version, Kind: kindReplaced, Units: -r.unsold, Last: s.sellsUntil(r.last).UTC()})
		}
	}

	return correction
}

// correctRounds returns what to add to the sum of the rounds, so that each unit counts once. It sets each round's unsold units.
//
// Redis still shows a replaced round's units, but nobody can buy them, so they count as withdrawn. Suppose round 1 has 12
// units: 3 sold, 5 held by cancelled orders and 4 available. If round 2 has 4 units, those 4 are withdrawn. If it has 9, the
// other 5 are on sale again too, and all 9 are withdrawn. The total is 12 either way.
func correctRounds(rounds []*round) (correction figures.Units) {
	var left figures.Count // by replaced rounds, and not offered again yet

	for i, r := range rounds {
		units := max(r.units.Total()-r.fresh, 0)
		beyondLeft := max(units-left, 0)
		left = max(left-units, 0)

		for _, earlier := range rounds[:i] {
			if earlier.replaced {
				beyondLeft -= earlier.withdrawHeld(beyondLeft, &correction)
				r.coverLatePayments(earlier, &correction)
			}
		}

		if unsold := r.leftOver(); r.replaced && unsold > 0 {
			r.unsold += unsold
			left += unsold
			correction.Add(figures.Units{Withdrawn: unsold, Left: -unsold})
		}
	}

	return correction
}

// leftOver is the round's available units. Only Redis can tell them from held ones, so without it, it is all that are not sold.
func (r *round) leftOver() figures.Count {
	if r.units.Left != figures.Unknown {
		return r.units.Left
	}

	return r.units.Total().Minus(figures.Sum(r.units.Sold, r.units.Withheld))
}

// withdrawHeld withdraws up to limit units that the round's cancelled orders hold, and returns their number.
func (r *round) withdrawHeld(limit figures.Count, correction *figures.Units) figures.Count {
	units := min(r.units.HeldByCancelled, limit)
	if units <= 0 {
		return 0
	}

	r.units.HeldByCancelled -= units
	r.unsold += units
	correction.Add(figures.Units{Withdrawn: units, HeldByCancelled: -units})

	return units
}

// coverLatePayments cancels out the two traces of an earlier round's late payment. If that round has 6 orders for 5 units,
// this one has withheld a unit. That unit is neither withheld nor unexplained, but simply sold.
func (r *round) coverLatePayments(earlier *round, correction *figures.Units) {
	if earlier.units.Unexplained == figures.Unknown {
		return
	}

	units := min(-earlier.units.Unexplained, earlier.returned, r.lacked)
	if units <= 0 {
		return
	}

	correction.Add(figures.Units{Withdrawn: -units, Withheld: -units})

	earlier.units.Unexplained += units
	earlier.returned -= units
	r.lacked -= units
	r.units.Withheld -= units
}

// paidBeyondQuota returns what to add to the sum of the rounds for late payments that the shop's other stock has covered.
// An oversale is such a one if the reconciliation has found it, and is consistent all the same.
func paidBeyondQuota(rounds []*round) (correction figures.Units) {
	for _, r := range rounds {
		if excess := -r.units.Unexplained; r.covered && r.units.Unexplained != figures.Unknown && excess > 0 {
			correction.Add(figures.Units{Added: excess, PaidBeyondQuota: excess})
		}
	}

	return correction
}
