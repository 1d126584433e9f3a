package ledger

import "slices"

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

// Leftover is the units of a rolled version whose orders were cancelled. Nobody can buy them there.
func (v Version) Leftover() int64 { return max(v.Capacity()-v.Active-v.Unknown, 0) }

// debt is the units that a rolled version lacks, because orders were paid after their units had moved on.
func (v Version) debt() int64 { return max(v.Active-v.Capacity(), 0) }

// Debt adds up what the rolled versions lack.
func (c Chain) Debt() (units int64) {
	for _, v := range c.Shares().rolled() {
		units += v.debt()
	}
	return units
}

// MayHaveLeftovers reports whether the rows leave that possible. It needs no orders.
func (c Chain) MayHaveLeftovers() bool {
	return c.MayShareRow() || slices.ContainsFunc(c.rolled(), func(v Version) bool { return v.Row == nil || v.Row.Sold < v.Kept })
}

// Leftovers returns the units that can be carried forward to the last version. Those that cover a debt stay.
func (c Chain) Leftovers() []Move {
	if len(c) == 0 {
		return nil
	}
	spare := c.Stock() - c.Last().Units
	for _, v := range c.rolled() {
		spare -= v.Active + v.Unknown
	}
	return c.divide(spare, Version.Leftover)
}

// Repayments returns the units that the last version must give back, so that it offers no more than the room. It offers
// its available and undecided units, less its orders that wait for one. added is stock that it is about to get.
func (c Chain) Repayments(offered, added int64) []Move {
	return c.divide(min(offered-c.Room(), offered+added), Version.debt)
}

// divide spreads up to the given units over the rolled versions, oldest first.
func (c Chain) divide(units int64, most func(Version) int64) (moves []Move) {
	for _, v := range c.Shares().rolled() {
		if part := min(units, most(v)); part > 0 {
			moves = append(moves, Move{v.Number, part})
			units -= part
		}
	}
	return moves
}

// Ending holds the facts about a version that a roll has stopped, where the stock table is the shop's own.
type Ending struct {
	Version

	Available  int64 // in Redis
	Owed       int64 // units that withdrawals still wait for
	Unheld     int64 // the units of its buckets by the journal, less those that orders hold
	Registered int64 // what the total of its row should be
}

// Unsold is how many units the successor gets. Owed units stay behind, unless the shop's counter shows them as free:
// then cancelled orders hold the ones that are owed. The journal caps the result, since Redis may have accepted damage.
func (e Ending) Unsold() int64 {
	units := e.Available - e.Owed
	if e.Row != nil {
		units = max(units, min(e.Available, min(e.Row.Total, e.Registered)-e.Row.Sold))
	}
	return max(min(units, e.Unheld, e.Granted()-e.Active-e.Unknown), 0)
}

// Split divides a version's row of shop.stock at a roll. The successor gets all that the row has free, except for repaid
// units that are still in it: a repayment leaves the row alone, which then exceeds the registered total.
func (r Row) Split(registered, repaid int64) (kept, moved int64) {
	units := r.Total - min(repaid, max(r.Total-registered, 0))
	moved = max(units-r.Sold, 0)
	return units - moved, moved
}
