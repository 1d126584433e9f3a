package ledger

import "slices"

// Round is a version beside the others of its SKU.
type Round struct {
	Version
	// Only [Rounds.CancelledOffSale] needs these.
	Available int64 // in its buckets; 0 if Redis has lost them
	Added     int64 // by operators
	Advised   int64 // the part of them that they have added with the reason that the daemon advised
	Claims    int64 // the orders that it has ever had; needed only if it has [Rounds.FreedWithoutOrder] units
	AtRoll    Row   // its counter when it was rolled; zero without one
	Passed    int64 // the quota that the roll gave its successor
}

// Rounds is the retained versions of a SKU, oldest first. The last is current, and the others are replaced.
type Rounds []Round

// Join is [Version.With] for each round, in place. The orders that name no version count as unknown ones of the current
// round, because creating it has recorded the version of the earlier ones.
func (r Rounds) Join(e Evidence) {
	for i := range r {
		r[i].Version = r[i].With(e)
	}
	r[len(r)-1].Unknown += e.Unplaced
}

// Current returns the newest round. There must be one.
func (r Rounds) Current() Round { return r[len(r)-1] }

// Replaced returns the other rounds.
func (r Rounds) Replaced() []Round { return r[:max(len(r)-1, 0)] }

// Find returns the numbered round, or nil.
func (r Rounds) Find(number int64) *Round {
	at := slices.IndexFunc(r, func(round Round) bool { return round.Number == number })
	if at < 0 {
		return nil
	}
	return &r[at]
}

// stock adds up the rows of all rounds, or returns nil without any. A view of the free units has one row for the SKU, and
// any other may show its only row under each version. But two rounds with 10 orders each and rows of 10/10 have one each.
func (r Rounds) stock() *Row {
	var sum *Row

	for i, round := range r {
		switch {
		case round.Row == nil || slices.ContainsFunc(r[:i], round.sharesRow):
		case sum == nil || round.Row.HasFree:
			sum = new(*round.Row)
		default:
			sum.Total += round.Row.Total
			sum.Sold += round.Row.Sold
		}
	}
	return sum
}

// sharesRow reports whether a round shows the same row as an earlier one. Equal rows are separate if each counts just its
// round's orders. A counter of 0 fits either way, so the total must then be just what a roll has left the earlier round.
func (r Round) sharesRow(earlier Round) bool {
	if r.Row == nil || earlier.Row == nil || *r.Row != *earlier.Row {
		return false
	}

	countsOwnOrders := r.Row.Sold == r.Standing() && r.Row.Sold == earlier.Standing()
	wasDivided := earlier.Rolled && earlier.Quota > 0 && r.Row.Total == earlier.Quota
	return !countsOwnOrders || (r.Row.Sold == 0 && !wasDivided)
}

// SoldWithoutOrder is the counters minus the orders, over all rounds. counted is false without a counter.
func (r Rounds) SoldWithoutOrder() (units int64, counted bool) {
	stock := r.stock()
	if stock == nil || stock.FreeOnly {
		return 0, false
	}

	units = stock.Sold
	for _, round := range r {
		units -= round.Standing()
	}
	return units, true
}

// Covers reports whether the shop has the goods for the late payments of a round. The caller must check that the round's
// [Version.Excess] consists of such payments. Suppose a quota of 10 has 13 orders, and no other round has any:
//
//	row (total/sold)   the round is current   it is replaced
//	410/13             yes                    yes
//	 13/13             yes                    yes
//	 10/13             no                     no: the row is overdrawn
//	410/10             no                     no: the payments have deducted nothing, or the row was reset
//	397 free           yes                    yes
//	  0 free           no                     yes
//
// Free units cannot show that a payment has deducted its unit. So a current round needs enough of them for all its payments.
// A replaced one cannot ask that, because the current round sells the last free unit.
func (r Rounds) Covers(number int64) bool {
	round := r.Find(number)
	stock := r.stock()
	isCurrent := number == r.Current().Number

	switch {
	case round == nil || (isCurrent && round.Excess() == 0):
		return false
	case round.Rolled && round.Excess() == 0: // it has kept a unit for each order
		return true
	case stock == nil || stock.Unsold() < 0:
		return false
	}

	if withoutOrder, counted := r.SoldWithoutOrder(); counted && withoutOrder >= 0 {
		return true
	}
	if !isCurrent {
		return stock.FreeOnly
	}

	// The shop may have reset the row since an earlier round, whose orders the counter then lacks.
	hasDeducted := stock.FreeOnly || (round.Row != nil && round.Row.Sold >= round.Standing())
	return hasDeducted && stock.Unsold() >= round.Excess()
}

// Leftover is the units of the replaced rounds' cancelled orders that an operator can add to the current round.
type Leftover struct {
	Units     int64
	InOldRows int64 // the part that is still free in the rows of those rounds, whose totals must be lowered first
}

// CancelledOffSale counts the leftover. An addition that was not advised may be a delivery, or these very units. It counts as
// these, unless the rows still show them. With 5 such orders and 2 units added since:
//
//	surplus   left
//	980       3: any surplus this large looks the same
//	  5       5: the addition was a delivery
//	  3       3
//	  1       1
func (r Rounds) CancelledOffSale() Leftover {
	current := r.Current()
	cancelled, restocked, inOldRows := r.cancelledLess(func(later Round) int64 { return later.Added })
	if current.Row == nil {
		return Leftover{Units: cancelled, InOldRows: min(inOldRows, cancelled)}
	}

	// Redis has more than the unsold quota if it has lost orders, or if some without a version belong to another round.
	surplus := upTo(current.Surplus(), current.Free()-current.Available)
	backed := max(restocked, inOldRows+surplus) // while the shop moves restocked units, they are in neither row
	units := min(cancelled, backed)

	unadvised, _, inOldRows := r.cancelledLess(func(later Round) int64 { return later.Advised })
	shown := inOldRows
	if inOldRows+surplus <= unadvised {
		shown += surplus
	}

	units = max(units, shown)
	return Leftover{Units: units, InOldRows: min(inOldRows, units)}
}

// InRowOf is the units of a replaced round's cancelled orders that are free in its own row.
func (r Rounds) InRowOf(replaced Round) int64 {
	current := r.Current()
	current.Added = 0
	current.Advised = 0

	return Rounds{replaced, current}.CancelledOffSale().InOldRows
}

// cancelledLess counts the units that the replaced rounds' cancelled orders hold, less the later rounds' additions. Of those,
// restocked are back in the counters of their own rows, and inOldRows are still free there.
func (r Rounds) cancelledLess(added func(later Round) int64) (cancelled, restocked, inOldRows int64) {
	for i, replaced := range r.Replaced() {
		held := r.heldByCancelled(replaced)

		if replaced.hasOwnRow(r.Current()) {
			back := upTo(held, replaced.Deducted()-replaced.Row.Sold)
			restocked += back
			inOldRows += upTo(back, replaced.Row.Unsold()-replaced.spare())
		}

		restocked = max(restocked-added(r[i+1]), 0)
		inOldRows = min(inOldRows, restocked)
		cancelled = max(cancelled+held-added(r[i+1]), 0)
	}
	return cancelled, restocked, inOldRows
}

// Deducted is the counter of a replaced round's row before any restock. Sales by hand and refunds take it beyond the kept quota.
func (r Round) Deducted() int64 {
	withinTotal := min(r.AtRoll.Sold, r.AtRoll.Total)
	return max(r.Quota, withinTotal)
}

// spare is the free units of a replaced round's row that are no restock. Nothing records a move of totals, so the total must
// show it. If the row was 110/20 (total/sold) at the roll, 80 units have passed on, and 3 are restocked since:
//
//	total       spare
//	up to 20     0
//	below 70    10: the surplus that the roll has left it
//	from 70     90: it is nearer to 110 than to 30, so it still repeats the next round's goods
//
// So does a total that has fallen by no more than the restocks.
func (r Round) spare() int64 {
	before := r.AtRoll.Total
	after := before - upTo(r.Passed, r.AtRoll.Unsold())
	deducted := r.Deducted()

	if !r.Rolled { // the next round may have taken over what this one did not sell
		before = r.Quota
		after = r.Quota - r.Available
		deducted = after
	}

	restocked := deducted - r.Row.Sold

	switch {
	case r.Row.Total <= deducted:
		return 0
	case r.Row.Total > after && before-r.Row.Total <= max(restocked, (before-after)/2):
		return before - min(deducted, after)
	default:
		return max(after-deducted, 0)
	}
}

// hasOwnRow reports whether the stock view shows a counter for a replaced round that is not the current round's.
// Without a roll, an equal one may be the SKU's only row, which the shop has reset.
func (r Round) hasOwnRow(current Round) bool {
	if r.Row == nil || r.Row.HasFree {
		return false
	}
	if r.Rolled {
		return !current.sharesRow(r)
	}
	return current.Row == nil || *r.Row != *current.Row
}

// heldByCancelled is the units of a replaced round that stay with cancelled orders. Those that went back on sale do not
// count: of 20 units with 3 active orders, 5 cancelled ones and 15 available, 2 are held.
// An order that was deleted and restocked counts as cancelled. Unlike one that PostgreSQL has lost, it has left its claim.
func (r Rounds) heldByCancelled(round Round) int64 {
	deleted := upTo(round.Claims-round.Standing()-round.Cancelled, r.FreedWithoutOrder(round))
	return upTo(round.held(), round.Cancelled+deleted)
}

// FreedWithoutOrder is the units that a replaced round holds, although neither an order nor the counter has them.
// If 10 of 30 orders are gone, it is 10 beside a counter of 20, and 0 beside one of 30: those orders were archived.
func (r Rounds) FreedWithoutOrder(round Round) int64 {
	archived, counted := r.SoldWithoutOrder()
	if !counted || archived < 0 {
		return 0
	}
	return max(round.held()-round.Cancelled-archived, 0)
}

// held is the units of a replaced round that are neither available nor sold.
func (r Round) held() int64 {
	units := r.Units() - r.Standing()
	if !r.Rolled { // otherwise its quota leaves the available units out already
		units -= r.Available
	}
	return units
}
