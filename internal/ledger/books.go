package ledger

import "slices"

// books is a copy of a chain in which each version has a row of its own, or none.
type books struct {
	versions Chain
	shared   bool  // the rows are shares of one
	idle     int64 // the last version's [Sale].Idle, where Redis was read
}

// books also notes the units that operators may have set aside for late payments: they were withdrawn from a later version,
// and a rolled version's row has them beyond its kept units.
func (c Chain) books() books {
	var b books
	if b.shared = c.SharesRow(); b.shared {
		b.versions = c.Shares()
	} else {
		b.versions = slices.Clone(c)
	}
	var withdrawn int64
	for i, v := range slices.Backward(b.versions) {
		if i < len(c)-1 && v.Row != nil {
			b.versions[i].setAside = min(max(v.Row.Total-v.Kept, 0), withdrawn)
		}
		withdrawn += v.unclaimed() - b.versions[i].setAside
	}
	return b
}

// bounds returns the three sums of the package's formula.
func (b books) bounds() (sumLow, sumHigh, inShop int64) {
	for i, v := range b.versions {
		low, high := v.Units, v.Granted()
		if i < len(b.versions)-1 {
			low, high = v.Capacity(), v.had()
			if v.Row != nil { // it may show the units of deleted orders as free
				high = max(high, v.Usable())
			}
			high += v.Followed + v.setAside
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
	return max(low, min(high, inShop))
}

// certainRoom is the room without set-aside units. Separate rows show the same numbers if the withdrawn units are lost, and
// the shop has raised the old total without having any.
func (b books) certainRoom() int64 {
	low, high, inShop := b.bounds()
	if !b.shared {
		for _, v := range b.versions {
			high -= v.setAside
		}
	}
	return max(low, min(high, inShop)) - b.versions.Active()
}

func (b books) debt() (units int64) {
	for _, v := range b.versions.rolled() {
		units += v.debt()
	}
	return units
}

// paidLate is the part of the debt that is certain, whatever the shop's counters say.
func (b books) paidLate() (units int64) {
	for _, v := range b.versions.rolled() {
		units += max(v.Active-v.Kept, 0)
	}
	return units
}

// repaidInRow is the repaid units that the last version's row may still have. A shop may copy them into the next row at a
// roll, which a roll of shop.stock does not. A shared row counts every payment itself.
func (b books) repaidInRow() (units int64) {
	if b.shared {
		return 0
	}
	for _, v := range b.versions {
		if units += v.RepaidInRow; v.Layout == ReferenceLayout {
			units = 0
		}
	}
	return max(units, 0)
}

// paidLateInRow is the units that late payments have used and that the last version's row may still have, repaid or not.
func (b books) paidLateInRow() int64 {
	if b.shared {
		return 0
	}
	return b.repaidInRow() + b.paidLate()
}

// withdrawnForPayments is the part of [books.paidLateInRow] that operators may have withdrawn for those payments. The rolled
// versions' totals must have been raised for them.
func (b books) withdrawnForPayments() int64 {
	raised, withdrawn := b.paidLateInRow(), int64(0)
	for i, v := range b.versions.rolled() {
		if v.Row == nil {
			return 0
		}
		raised -= max(max(v.Row.Sold, v.Active)-v.Row.Total, 0)
		if v.Layout == ReferenceLayout { // that roll has offered what was withdrawn twice before it
			withdrawn = 0
		}
		withdrawn += b.versions[i+1].unclaimed()
	}
	return max(min(raised, withdrawn), 0)
}
