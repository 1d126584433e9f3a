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
func (c Chain) Debt() int64 { return c.books().debt() }

// Repayments returns the units that the last version must give back, so that it offers no more than the room. It offers
// its available and undecided units, less its orders that wait for one. added is stock that it is about to get.
func (c Chain) Repayments(offered, added int64) []Move {
	b := c.books()
	return b.divide(min(offered-b.certainRoom(), offered+added), Version.debt)
}

// RepaidInRow is the repaid units that the last version's row may still show, and that must not go on sale again.
func (c Chain) RepaidInRow() int64 {
	b := c.books()
	return max(b.repaidInRow()-b.withdrawnForPayments(), 0)
}

// Carry is units of a rolled version whose orders were cancelled or deleted, and that the last version can sell.
type Carry struct {
	Move
	// Arrived is the part that the last version's row already has.
	Arrived int64
	// Unseen is the part that the view shows in neither row. The shop must raise the last version's total, if it has them.
	Unseen int64
	// Unproven is the part that no cancelled order accounts for. Its orders are gone and may be archived, so only an operator
	// may carry it.
	Unproven int64
	// Automatic is the part that the daemon may carry. It can change only shop.stock.
	Automatic int64
}

// InOldRow is the part that the shop's table must first move to the last version's row. If the view lacks the old row, only an
// operator can tell whether the units are there.
func (c Carry) InOldRow() int64 { return c.Units - c.Arrived - c.Unseen }

// MayCarry reports whether the rows leave that possible. It needs no orders.
func (c Chain) MayCarry() bool {
	return c.MayShareRow() || slices.ContainsFunc(c.rolled(), func(v Version) bool {
		return v.Row == nil || v.Row.Sold < max(v.Kept, v.Row.Total)
	})
}

// Carries returns the units that can go forward to the last version, oldest first. Those that cover a debt stay.
func (c Chain) Carries() []Carry { return c.books().carries() }

func (b books) carries() (carries []Carry) {
	if len(b.versions) < 2 {
		return nil
	}
	spare, surplus, delivered := b.spare(), b.surplus(), b.versions.Last().Delivered
	for _, v := range b.versions.rolled() {
		units := min(spare, v.unused())
		var inOldRow, doubtful int64
		if v.Row != nil {
			inOldRow = min(units, v.free())
		} else { // nothing shows a restock, so the surplus may be what late payments took
			doubtful = b.paidLateInRow()
		}
		c := Carry{Arrived: min(units-inOldRow, max(surplus-doubtful, 0))}
		c.Move = Move{v.Number, inOldRow + c.Arrived}
		// No row shows the rest. A shop with rows of its own may still have it, unless it was offered as a delivery.
		switch unseen := max(min(units, v.Leftover())-c.Units, 0); {
		case v.Row == nil:
			c.Units += unseen
		case !b.shared && v.Layout != ReferenceLayout:
			c.Unseen = max(unseen-delivered, 0)
			c.Units += c.Unseen
			delivered = max(delivered-unseen, 0)
		}
		c.Unproven = max(c.Units-v.Leftover(), 0)
		if v.Layout == ReferenceLayout {
			c.Automatic = c.Units - max(c.Arrived, c.Unproven)
		}
		if c.Units > 0 {
			carries = append(carries, c)
			spare, surplus = spare-c.Units, surplus-c.Arrived
		}
	}
	return carries
}

// unused is the units of a rolled version that no order has. Only a row can tell a deleted order from an archived one.
// Set-aside units are not among them: the row looks the same if they were carried and its total was never lowered.
func (v Version) unused() int64 {
	if v.Row == nil {
		return max(v.Leftover()-v.unplaced, 0)
	}
	return max(min(v.Usable()-v.orders(), v.Kept), 0)
}

// inOldRows is the free units of rolled versions' rows that no carry names, although a withdrawal or a sale without an order
// may explain them.
func (b books) inOldRows() (units int64) {
	for _, v := range b.versions.rolled() {
		if v.Row != nil {
			units += min(max(v.free()-v.unused(), 0), v.setAside+v.soldWithoutOrder())
		}
	}
	return units
}

// spare is the unused units of the rolled versions that no debt needs.
func (b books) spare() int64 {
	inRoom, unused := b.stock()-b.versions.Last().Units, int64(0)
	for _, v := range b.versions.rolled() {
		inRoom, unused = inRoom-v.orders(), unused+v.unused()
	}
	return max(min(max(inRoom, unused-b.debt()), unused-b.notRestocked()), 0)
}

// notRestocked is the unused units of rolled versions that a shared row still counts as sold. They are in the last version's
// share, like those of orders that name no version.
func (b books) notRestocked() (units int64) {
	if !b.shared {
		return 0
	}
	for _, v := range b.versions.rolled() {
		units += v.unused()
	}
	last := b.versions.Last()
	return min(units, max(last.soldWithoutOrder()-last.Withheld-last.Followed-b.idle, 0)+b.versions[0].unplaced)
}

// surplus is the units that the last version's row has beyond its own.
func (b books) surplus() int64 {
	last := b.versions.Last()
	if last.Row == nil {
		return 0
	}
	// With reselling off, units that are sold without an order count as followed.
	sold := last.Withheld + min(max(last.soldWithoutOrder()-last.Withheld, 0), last.Followed)
	return max(last.Row.Total-last.Units-sold-b.notRestocked(), 0)
}

// divide spreads up to the given units over the rolled versions, oldest first.
func (b books) divide(units int64, most func(Version) int64) (moves []Move) {
	for _, v := range b.versions.rolled() {
		if part := min(units, most(v)); part > 0 {
			moves = append(moves, Move{v.Number, part})
			units -= part
		}
	}
	return moves
}
