package ledger

import "slices"

// A stock view may show only the units that the shop can still sell. Its row then serves all versions, and perhaps regular
// orders too. This file turns it into a row that holds exactly the sale's quota, to which the other rules apply unchanged.

// FreeRow is the row of such a view.
func FreeRow(free int64) *Row { return &Row{Total: free, FreeOnly: true} }

// ShowsFree reports whether the chain has a row that shows only the free units. It needs no orders.
func (c Chain) ShowsFree() bool { return c.freeRow() != nil }

func (c Chain) freeRow() *Row {
	for _, v := range slices.Backward(c) {
		if v.Row != nil && v.Row.FreeOnly {
			return v.Row
		}
	}

	return nil
}

// Quota is what operators have put on sale in the chain.
func (c Chain) Quota() int64 { return c.KeptByRolled() + c.Last().Granted() }

// Surplus is the free units beyond the unsold quota. Below zero, it is a shortage. It is 0 unless [Chain.ShowsFree] holds.
// With a quota of 10 and 4 orders, 104 free units are a surplus of 98, and 4 are a shortage of 2.
func (c Chain) Surplus() int64 {
	row := c.freeRow()
	if row == nil {
		return 0
	}

	unsold := c.quotaOfLast() - c.Last().orders()

	return max(row.Free(), 0) - unsold
}

// quotaOfLast is the part of the quota that the rolled versions have not spent.
func (c Chain) quotaOfLast() int64 {
	units := c.Quota()
	for _, v := range c.rolled() {
		units -= v.spent()
	}

	return units
}

// spent is the part of the quota that stays with a rolled version. Free units cannot tell a deleted order from an archived
// one, so only a cancelled order frees a unit: of 20 kept units with 15 active and 3 cancelled orders, 17 are spent.
func (v Version) spent() int64 {
	v.Row = nil

	return max(v.Kept-v.unused(), v.orders())
}

// sharesOfQuota is [Chain.Shares] for a row that shows only the free units. A surplus is left out, so no plan can offer
// it. A shortage counts as sold without an order, so it is withheld, and put back when it ends. With a quota of 10:
//
//	event                      orders   free   total/sold   Redis offers
//	Six buyers order.          6        494    10/6         4
//	Two of them cancel.        4        496    10/4         6
//	Regular orders take 492.   4        4      10/6         4
//	100 units are delivered.   4        104    10/4         6
func (c Chain) sharesOfQuota() Chain {
	shares := slices.Clone(c)
	for i, v := range c.rolled() {
		shares[i].Row = &Row{Total: v.spent(), Sold: v.spent(), FreeOnly: true}
		shares[i].LeftOut = 0 // it refers to the totals of an earlier view
	}

	shortage := max(-c.Surplus(), 0)
	shares[len(c)-1].Row = &Row{Total: c.quotaOfLast(), Sold: c.Last().orders() + shortage, FreeOnly: true}

	return shares
}

// LeftBehind is how many units an operator can add that were off sale for a shortage when their version was rolled. They stay
// with that version, so nothing puts them back. added holds the operators' additions by version.
//
// Nothing records why units were added, so every later addition counts as one of these. If 8 stayed behind and 3 were added
// since, the result is 5 with a surplus of 100, and 2 with a surplus of 2.
func (c Chain) LeftBehind(added map[int64]int64) int64 {
	var units int64
	for i, v := range c.rolled() {
		unsold := v.spent() + v.Followed - v.orders() // late payments may have used some
		units += upTo(v.Withheld+v.Followed, unsold)
		units = max(units-added[c[i+1].Number], 0)
	}

	return upTo(units, c.Surplus())
}

// MayHaveLeftBehind reports whether [Chain.LeftBehind] can be above zero. It needs no orders.
func (c Chain) MayHaveLeftBehind() bool {
	return c.ShowsFree() && slices.ContainsFunc(c.rolled(), func(v Version) bool { return v.Withheld+v.Followed > 0 })
}

// Derived reports whether the ledger has inferred the total and the counter in [Chain.Shares] from the orders. They then
// prove nothing about those orders, and an operator would not find them in any table. Show [Chain.WholeRow] instead.
func (c Chain) Derived() bool { return c.ShowsFree() || c.EarlierSales() > 0 }

// LacksOwnCounter reports whether the shop's table has no number that counts only the chain's sales. Unlike [Chain.Derived],
// it also holds after a write-off so large that no earlier sales are deducted any more.
func (c Chain) LacksOwnCounter() bool { return c.ShowsFree() || c.InheritsRow() }
