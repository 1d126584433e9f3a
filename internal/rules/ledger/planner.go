package ledger

// This file plans for a shop with one version and one stock row. The package comment defines its terms, and the examples
// continue the one there. For the newest version of a chain, planner_rolls.go adds to these steps. A rolled version sells
// nothing and repays nothing, so it needs only these.

// Plan decides what must change. resells says that the units of cancelled orders are sold again.
func (s Sale) Plan(resells bool, may Permission) Plan {
	p := planner{Sale: s, resells: resells, may: may, plan: Plan{Difference: s.Booked}}

	switch {
	case s.Successor == 0 && s.Chain.AffectedByRoll():
		return p.planAfterRolls()
	case s.Row == nil:
		return p.plan
	}

	p.book()
	if excess := p.excess(p.gap(p.returning())); excess > 0 {
		p.lower(excess)
	} else {
		p.raise()
	}

	return p.plan
}

// planner holds the facts, and the plan so far.
type planner struct {
	Sale
	resells bool
	may     Permission
	plan    Plan
}

// difference is the shop's counter minus the orders: 43 - 40 = 3.
func (s Sale) difference() int64 { return s.Row.Sold - s.orders() }

// offered is the units that buyers can get or have reserved: 100 - 40 = 60. Those that cancelled orders hold count only if
// they are being returned. Otherwise it is 60 - 5 = 55.
func (s Sale) offered(returning bool) int64 {
	units := s.Units - s.orders() - s.Idle - s.Moved
	if !returning {
		units -= s.Holding
	}

	return units
}

// gap is the row's free units minus the offered ones: 57 - 60 = -3.
func (s Sale) gap(returning bool) int64 { return s.free() - s.offered(returning) }

// book records the difference as it is now. Only reselling needs that record.
func (p *planner) book() {
	if p.resells && p.may.Book {
		p.plan.Difference = p.difference()
	}
}

// returning reports whether the units of cancelled orders go back on sale after this plan. They wait until the difference is booked.
func (p *planner) returning() bool { return p.resells && p.plan.Difference == p.difference() }

// excess is how many offered units must go off sale: 3 for a gap of -3. Sold units never do.
func (p *planner) excess(gap int64) int64 {
	// Release 0.3.0 could put back more units than it had withheld. Those go off sale whatever the gap.
	putBackTwice := -p.Withheld
	units := max(-gap, putBackTwice)

	return upTo(units, p.offered(p.returning()))
}

// lower takes the excess off sale, as far as it may. With a difference of 3 and a total that has fallen by 10, the excess is 13.
// Then 3 units are withheld. If the 5 cancelled orders are being returned, their units are written off. The other 5 are
// followed, or reported.
func (p *planner) lower(excess int64) {
	var withheld, writtenOff, followed int64
	if p.returning() || p.may.Lower {
		withheld = upTo(p.soldOutsideRedis()-p.Withheld, excess)
	}
	if p.returning() {
		returned := min(p.may.Returning, p.Holding)
		writtenOff = min(excess-withheld, returned)
	}
	if p.may.Lower {
		followed = excess - withheld - writtenOff
	}

	p.plan.Withheld = -withheld
	p.plan.WrittenOff = -writtenOff
	p.plan.Followed = -writtenOff - followed
	p.plan.TooMany = excess - withheld - writtenOff - followed
}

// soldOutsideRedis is how many units should be withheld in all: the difference, and one for each order that staff have moved
// here from another SKU, since its reservation stays there. Only reselling puts withheld units back, so without it they are followed.
func (p *planner) soldOutsideRedis() int64 {
	if !p.resells {
		return 0
	}

	return max(p.difference(), 0) + max(-p.Moved, 0)
}

// raise offers the units of a positive gap, as far as it may. Those that were taken off sale come first, and the rest of the
// surplus is a delivery. Of a gap of 20 after 3 withheld and 10 followed units, 7 are delivered.
//
// Units that will be resold count as offered here even while they wait, or they would go on sale twice.
func (p *planner) raise() {
	restorable := p.restore(max(p.gap(p.resells), 0))

	if p.may.Grant {
		p.plan.Followed += max(p.surplus()-restorable, 0)
	}
}

// restore puts withheld units back on sale, and then followed ones, beginning with those that were written off.
// It restores at most limit in all, and returns how many the limit allows, with or without permission.
func (p *planner) restore(limit int64) (restorable int64) {
	withheld := upTo(p.Withheld, limit)
	followed := min(limit-withheld, p.Followed)
	writtenOff := min(followed, p.WrittenOff)

	if p.mayPutBackWithheld() {
		p.plan.Withheld = withheld
		p.plan.WrittenOff = writtenOff
	}

	switch {
	case p.may.Raise, p.may.Grant:
		p.plan.Followed = followed
		p.plan.WrittenOff = writtenOff
	case p.resells:
		p.plan.Followed = p.plan.WrittenOff
		p.plan.TooFew = followed - writtenOff
	default: // without reselling, all need an operator
		p.plan.TooFew = followed + withheld
	}

	return withheld + followed
}

func (p *planner) mayPutBackWithheld() bool {
	switch {
	case p.Unsteady: // the gap may be too high
		return false
	case p.resells:
		// Not together with the booking: a return that was decided under the old difference may be on its way, and would put
		// the same unit on sale.
		return p.difference() == p.Booked
	default:
		return p.may.Raise
	}
}

// surplus is the part of the gap that the row's total has beyond the version's units. The rest of the gap is units that Redis
// has already, and that cancelled or deleted orders still hold: offering those as a delivery would count them twice.
func (p *planner) surplus() int64 { return min(p.gap(p.resells), p.totalBeyondUnits()) }

// totalBeyondUnits is 20 if the total has risen from 100 to 120. Units of orders that staff have moved away are no longer the row's.
func (s Sale) totalBeyondUnits() int64 { return s.Row.Total - (s.Units - s.Moved) }
