package ledger

import "slices"

// Round is the chain that one `scope create` has begun.
type Round struct {
	Chain

	// Only [Rounds.CancelledOffSale] needs these.
	Available int64 // in its last version's buckets; 0 if Redis has lost them
	Added     int64 // by operators, in all its versions
}

// Rounds is the retained rounds of a SKU with one stock row, oldest first. The last is current and has the row, and the
// others are replaced.
//
// Rounds never form a chain: no unit is carried or repaid between them. Otherwise a daily sale whose row is reset each
// morning would owe its units to yesterday's orders.
type Rounds []Round

// Join is [Chain.With] for each round, in place. Only the current round gets the row, and the orders that name no version:
// creating it has recorded the version of the earlier ones.
func (r Rounds) Join(e Evidence) {
	for i, replaced := range r.Replaced() {
		r[i].Chain = replaced.With(Evidence{Orders: e.Orders})
	}

	r[len(r)-1].Chain = r.Current().With(e)
}

// Current returns the newest round. There must be one.
func (r Rounds) Current() Round { return r[len(r)-1] }

// Replaced returns the other rounds.
func (r Rounds) Replaced() []Round { return r[:max(len(r)-1, 0)] }

// Row returns the stock row as the shop's table has it.
func (r Rounds) Row() Row { return r.Current().WholeRow(r.Current().Last().Number) }

// Covering returns the replaced round of a version, if the shop's row has provided the units for its late payments.
// Otherwise it returns nil.
//
// Suppose round 1 has 6 orders for its 5 units, and round 2 has none yet:
//
//	row (total/sold)   covered
//	25/6               yes
//	25/5               no: the payment has deducted nothing
//	 5/6               no: the row is overdrawn
//	20/1               no: the row was reset, and proves nothing about round 1
//
// A row that shows only its free units must not be overdrawn. It cannot reveal a payment that has deducted nothing.
func (r Rounds) Covering(version int64) Chain {
	at := slices.IndexFunc(r.Replaced(), func(round Round) bool { return round.Find(version) != nil })
	if at < 0 || !r.Current().InheritsRow() {
		return nil
	}

	var orders int64
	for _, round := range r {
		orders += round.orders()
	}

	row := r.Row()
	if row.Free() < 0 || (!row.FreeOnly && row.Sold < orders) {
		return nil
	}

	return r[at].Chain
}

// PaidAfterRolls counts the orders of rolled versions whose units had moved on before they were paid.
func (c Chain) PaidAfterRolls() int64 { return c.books().paidLate() }

// CancelledOffSale is how many units of the replaced rounds' cancelled orders an operator can add to the current round.
//
// Nothing records why units were added, so every later addition counts as one of these. With 5 such orders and 2 units
// added since, the result is 3, even if the row has a surplus of 980. With a surplus of 1, it is 1.
func (r Rounds) CancelledOffSale() int64 {
	if len(r) < 2 || !r.Current().InheritsRow() {
		return 0
	}

	var cancelled int64
	for i, replaced := range r.Replaced() {
		cancelled += replaced.heldByCancelled()
		cancelled = max(cancelled-r[i+1].Added, 0)
	}

	return upTo(r.surplus(), cancelled)
}

// surplus is the row's free units beyond the current round's unsold ones. With 9 free units, a round of 4 that has
// 3 orders has a surplus of 8. That includes withdrawn units until the shop lowers its stock.
func (r Rounds) surplus() int64 {
	current := r.Current()

	row := r.Row()
	if !row.FreeOnly { // a counter below the orders is not believed
		row.Sold = max(row.Sold, current.orders())
	}

	// Redis has more if it has lost orders, or if some without a version belong to another round.
	unsold := max(current.Quota()-current.orders(), current.Available)

	return row.Free() - unsold
}

// heldByCancelled is the units of a replaced round that stay with cancelled orders. Those that went back on sale do not
// count: of 20 units with 3 active orders, 5 cancelled ones and 15 available, 2 are held.
func (r Round) heldByCancelled() int64 {
	last := r.Last()
	held := min(last.Units-r.Available-last.orders(), last.Cancelled)

	for _, v := range r.rolled() {
		held += v.unused() - v.debt()
	}

	return max(held, 0)
}

// orders counts those of all its versions that hold a unit, or may.
func (r Round) orders() (orders int64) {
	for _, v := range r.Chain {
		orders += v.orders()
	}

	return orders
}
