package ledger

// Sale is a version as Redis offers it.
type Sale struct {
	Version       // with its row, or its share of one
	Chain   Chain // with the versions that rolls have joined to it

	Booked  int64 // the recorded difference between the shop's counter and the orders
	Idle    int64 // units that nobody can buy: unsold in closed buckets, or still reserved for a vanished order
	Holding int64 // units that cancelled orders keep in the other buckets
	Moved   int64 // units of orders that staff have moved to another SKU, less the orders that they have moved here
	// Unsteady means that a bucket changed while it was read, so that Idle may be too high.
	Unsteady bool
}

// Offered is the units that buyers can get or have reserved, without those that cancelled orders still hold.
func (s Sale) Offered() int64 { return max(s.offered(false), 0) }

// Permission says which moves a [Plan] may contain. Anybody may repay. With reselling, anybody may also withhold units
// for the booked difference, and put those back.
type Permission struct {
	Book  bool // book the difference as it is now
	Lower bool // take out all units that the shop lacks
	Raise bool // offer units again that were taken out to follow the shop
	Grant bool // also offer the row's other free units; without Raise, only to report them

	Returning int64 // units of cancelled orders that are about to be returned, and may be written off for a lower total

	Adding      int64 // stock that an operator is about to add, which pays the debts of rolled versions first
	RaisesTotal bool  // that addition will also raise the row's total, as it does in shop.stock
}

// Plan is the moves that make a version offer what the shop has for it, as far as they are permitted. Each unit is in at most
// one move, so the moves can be made in any order.
type Plan struct {
	Carries    []Move // the [Carry].Arrived units. The others need a change in the shop's table
	Repayments []Move // to rolled versions, whose late payments need them
	// Withheld and Followed are added to Redis, by the kind of their journal rows. Below zero, they are taken out.
	// Followed includes deliveries, since they follow the total too.
	Withheld, Followed int64
	WrittenOff         int64 // the part of Followed that changes [Version].WrittenOff

	Difference    int64 // the booked difference afterwards
	RepaidFromRow int64 // repaid units, of this plan or earlier ones, that are not in doubt: they have left the row, or were counted

	TooMany  int64 // units that Redis goes on offering although the shop lacks them
	TooFew   int64 // units that were taken out, are free in the shop again, and stay off sale
	Doubtful int64 // free units of the row that stay off sale, because late payments may have used them
}

// Move is units that go between a rolled version and the last one. It changes neither the stock nor the room.
type Move struct {
	Version int64 // the rolled one
	Units   int64
}

// Sum adds up the units of the moves.
func Sum(moves []Move) (units int64) {
	for _, m := range moves {
		units += m.Units
	}
	return units
}

// Carried is the sum of the plan's carries.
func (p Plan) Carried() int64 { return Sum(p.Carries) }

// Repaid is the sum of the plan's repayments.
func (p Plan) Repaid() int64 { return Sum(p.Repayments) }

// Units is by how much the version changes.
func (p Plan) Units() int64 { return p.Carried() + p.Withheld + p.Followed - p.Repaid() }

// Moves reports whether the plan moves any unit. Its moves may add up to zero.
func (p Plan) Moves() bool { return p.Carried()+p.Repaid() > 0 || p.Withheld != 0 || p.Followed != 0 }

// OnlyRepayments returns the plan without its other moves.
func (p Plan) OnlyRepayments() Plan {
	return Plan{Repayments: p.Repayments, Difference: p.Difference, RepaidFromRow: p.RepaidFromRow}
}

// BookingAtMost leaves the rest of a growing difference to a later plan. Until then no unit is returned, so none is withheld
// for those that cancelled orders are holding. If the plan books 30 and withholds 10 units, and such orders hold 2, then
// booking at most 27 withholds 5.
func (p Plan) BookingAtMost(difference, holding int64) Plan {
	rest := p.Difference - difference
	if rest <= 0 {
		return p
	}

	p.Difference = difference
	p.Withheld += upTo(-p.Withheld, rest+holding)

	return p
}

// FollowingAtMost follows the shop only as far as the whole plan then takes out at most so many units.
func (p Plan) FollowingAtMost(units int64) Plan {
	rest := max(-p.Units()-units, 0)
	p.Followed += upTo(-p.Followed, rest)

	return p
}

// Unoffered is the units that the plan puts on sale, beyond the moves of a plan without permission.
func (p Plan) Unoffered(unasked Plan) int64 {
	return p.Carried() + p.Followed - unasked.Followed - (p.Repaid() - unasked.Repaid())
}

// Lacks is how many units Redis must give up, with or without permission.
func (p Plan) Lacks() int64 { return p.TooMany + max(-p.Units(), 0) }

// MayCorrectAutomatically reports whether the daemon books a difference by itself: one that shrinks, or a counter that is at
// most 5 units or 1 % of the total above the orders.
func MayCorrectAutomatically(difference, corrections, total int64) bool {
	return difference >= min(corrections, 0) && difference <= max(corrections, 5, total/100)
}
