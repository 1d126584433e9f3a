package ledger

import "slices"

// books is a copy of a chain in which each version has a row of its own, or none.
type books struct {
	versions Chain
	shared   bool  // the rows are shares of one
	idle     int64 // the last version's [Sale].Idle, where Redis was read
}

func (c Chain) books() books {
	return books{versions: slices.Clone(c.Shares()), shared: c.ShowsFree() || c.SharesRow()}
}

// sumRolled adds up a figure of the rolled versions.
func (b books) sumRolled(figure func(Version) int64) (units int64) {
	for _, v := range b.versions.rolled() {
		units += figure(v)
	}
	return units
}

// bounds returns the three sums of the package's formula.
func (b books) bounds() (sumLow, sumHigh, inShop int64) {
	for i, v := range b.versions {
		low := v.Units
		high := v.Granted()
		if i < len(b.versions)-1 {
			low = v.Capacity()
			high = v.had()
			if v.Row != nil { // it may show the units of deleted orders as free
				high = max(high, v.Usable())
			}
			high += v.Followed
		}

		sumLow += low
		sumHigh += high
		if v.Row == nil {
			inShop += low
		} else {
			inShop += v.Row.Total - v.soldWithoutOrder()
		}
	}
	return sumLow, sumHigh, inShop
}

func (b books) stock() int64 {
	low, high, inShop := b.bounds()
	possible := min(high, inShop)
	return max(low, possible)
}

func (b books) room() int64 { return b.stock() - b.versions.Active() }

// inOldRows is the net free units of the rolled versions' rows. Rows of 20/25 and 10/7 have -2.
func (b books) inOldRows() int64 { return b.sumRolled(Version.balance) }

// overdraft is the units of the last version's row that the old rows have sold.
func (b books) overdraft() int64 { return max(-b.inOldRows(), 0) }

// surplus is the units that the last version's row has beyond its own and the overdraft. A total of 80 has a surplus of 5
// if Redis was given 70 units and the overdraft is 5.
func (b books) surplus() int64 {
	last := b.versions.Last()
	if last.Row == nil {
		return 0
	}

	// With reselling off, units that are sold without an order count as followed.
	sold := last.Withheld + upTo(last.soldWithoutOrder()-last.Withheld, last.Followed)
	return max(last.Row.Total-b.overdraft()-last.Units-sold-b.notRestocked(), 0)
}

// notRestocked is the unused units of rolled versions that a shared row still counts as sold. They are in the last version's
// share, like those of orders that name no version.
func (b books) notRestocked() int64 {
	if !b.shared {
		return 0
	}

	last := b.versions.Last()
	unexplained := max(last.soldWithoutOrder()-last.Withheld-last.Followed-b.idle, 0)
	return min(b.sumRolled(Version.unused), unexplained+b.versions[0].unplaced)
}

// upTo caps units at a limit, and never returns less than zero.
func upTo(units, limit int64) int64 {
	capped := min(units, limit)
	return max(capped, 0)
}
