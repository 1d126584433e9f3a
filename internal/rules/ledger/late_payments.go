package ledger

// Debt adds up the units that the rolled versions lack, because orders were paid after their units had moved on.
func (c Chain) Debt() int64 { return c.books().sumRolled(Version.debt) }

func (v Version) debt() int64 { return max(v.Active-v.Capacity(), 0) }

// paidLate is the part of the debt that is certain, whatever the shop's counters say.
func (b books) paidLate() int64 {
	return b.sumRolled(func(v Version) int64 { return max(v.Active-v.Kept, 0) })
}

// provenRoom is the most room that the rows can prove. Units that were withdrawn because the shop sold them without an order
// are gone, so after 3 such sales an old total that is raised by 3 covers no late payment.
func (b books) provenRoom() int64 {
	last := b.versions.Last()
	gone := upTo(last.soldWithoutOrder()-b.idle, last.Withheld+last.Followed)
	gone += b.sumRolled(func(v Version) int64 { return upTo(v.soldWithoutOrder()-v.Withheld, v.Followed) })

	_, high, _ := b.bounds()
	return high - gone - b.versions.Active()
}

// HiddenPayments is how many late payments archived orders may hide in versions without a row. If such a version has given
// up 10 units and has 7 cancelled orders left, the other 3 were either deleted, or paid beside as many archived ones.
func (c Chain) HiddenPayments() int64 {
	return c.books().sumRolled(func(v Version) int64 {
		if v.Row != nil {
			return 0
		}
		return upTo(v.Gave-v.Cancelled-v.debt(), v.Active)
	})
}

// Repayments returns the units that the last version must give back, so that it offers no more than the room. It offers
// its available and undecided units, less its orders that wait for one. added is stock that it is about to get.
func (c Chain) Repayments(offered, added int64) []Move {
	b := c.books()
	return b.repayments(min(offered-b.room(), offered+added))
}

// repayments spreads up to the given units over the debts, oldest first.
func (b books) repayments(units int64) (moves []Move) {
	for _, v := range b.versions.rolled() {
		if part := min(units, v.debt()); part > 0 {
			moves = append(moves, Move{v.Number, part})
			units -= part
		}
	}
	return moves
}

// Overdraft is the units of the last version's row that must stay off sale, because the old rows have sold them.
func (c Chain) Overdraft() int64 { return c.books().overdraft() }

// SettledOverdraft is the part of the overdraft that awaits no repayment. The last version's total must exceed its units
// by that much: beside an old row of 20/25, a version that has repaid 5 of its 80 units still needs a total of 80.
func (c Chain) SettledOverdraft() int64 {
	b := c.books()
	return max(b.overdraft()-b.paidLate(), 0)
}

// RepaidInRow is the repaid units that the last version's row may still show.
func (c Chain) RepaidInRow() int64 { return c.books().repaidInRow() }

// repaidInRow includes those of earlier versions, because a shop copies them into the next row at a roll. A roll of
// shop.stock leaves them out. A shared row counts every payment itself.
func (b books) repaidInRow() (units int64) {
	if b.shared {
		return 0
	}

	for _, v := range b.versions {
		units += v.RepaidInRow
		if v.Layout == ReferenceLayout {
			units = 0
		}
	}
	return max(units, 0)
}

// doubt is how many units of the last version's row late payments may have used, repaid or not, beyond the overdraft.
// After five such payments it is 0 beside an old row of 20/25, and 5 beside one of 25/25.
func (b books) doubt() int64 {
	if b.shared {
		return 0
	}
	return max(b.repaidInRow()+b.paidLate()-b.overdraft(), 0)
}

// doubtInTotal is the part of the doubt that the last version's total still has, besides the units of rolled versions.
func (b books) doubtInTotal() int64 {
	doubt := b.doubt()
	if doubt == 0 {
		return 0
	}

	return min(doubt, b.surplus()-b.arrived())
}

// MayDoubt reports whether the rows leave doubtful units possible. It needs no orders.
func (c Chain) MayDoubt() bool {
	last := c.Last()
	return last.Row != nil && last.Row.Total > last.Units+last.Withheld && c.RecordedLayout() != SharedLayout
}

// Doubtful is [Plan].Doubtful for a caller that does not read Redis. It may be zero while a repayment is due.
func (c Chain) Doubtful() int64 { return c.plan(Permission{}).Doubtful }
