package ledger

import (
	"cmp"
	"slices"
)

// A shop may keep one stock row for a SKU, whatever its versions. Its view then shows that row under the first version,
// the newest, or each of them.

// MayShareRow reports whether the chain has several versions and only one distinct row. It needs no orders.
func (c Chain) MayShareRow() bool { return c.onlyRow() != nil }

func (c Chain) onlyRow() (row *Row) {
	if len(c) < 2 {
		return nil
	}
	if c.ShowsFree() {
		return c.freeRow()
	}

	for _, v := range c {
		if row = cmp.Or(row, v.Row); v.Row != nil && *v.Row != *row {
			return nil
		}
	}
	return row
}

// SharesRow reports whether one row serves the whole chain. Where the layout is unknown, it guesses.
func (c Chain) SharesRow() bool {
	if layout := c.Layout(); layout != UnknownLayout {
		return layout == SharedLayout && c.MayShareRow()
	}
	return c.looksShared()
}

// RowOf answers which stock row serves a version: its own, or else the one that the whole chain shares. It returns the version
// under which the view shows that row. It needs the orders if [Chain.MayShareRow] holds.
func (c Chain) RowOf(number int64) (shownUnder int64, found bool) {
	switch v := c.Find(number); {
	case v == nil:
		return 0, false
	case v.hasRow():
		return number, true
	case c.SharesRow():
		return c[slices.IndexFunc(c, Version.hasRow)].Number, true
	default:
		return 0, false
	}
}

// looksShared guesses the layout from the numbers. Rows may also be missing, or equal by chance, so the row must fit
// the chain better than it fits its versions. A single row is judged by its counter first, since totals get changed.
func (c Chain) looksShared() bool {
	row := c.onlyRow()
	if row == nil {
		return false
	}
	var whole, misfit Row
	var shown int
	for i, v := range c {
		expected := Row{Total: v.Kept, Sold: v.Active + v.Unknown + max(v.Withheld, 0)}
		if i == len(c)-1 {
			expected.Total = v.Units + v.Withheld
		}
		whole.Total += expected.Total
		whole.Sold += expected.Sold
		if v.Row != nil {
			shown++
			misfit.Total += distance(row.Total, expected.Total)
			misfit.Sold += distance(row.Sold, expected.Sold)
		}
	}
	bySold, byTotal := misfit.Sold-distance(row.Sold, whole.Sold), misfit.Total-distance(row.Total, whole.Total)
	if shown > 1 {
		return bySold+byTotal > 0
	}
	return cmp.Or(bySold, byTotal) > 0
}

// SharedRow returns the row that serves the whole chain, if there is one, and the orders that it should count as sold.
func (c Chain) SharedRow() (row Row, orders int64, shared bool) {
	if !c.SharesRow() {
		return Row{}, 0, false
	}
	for _, v := range c {
		orders += v.Active + v.Unknown
	}
	return *c.onlyRow(), orders, true
}

func distance(a, b int64) int64 { return max(a-b, b-a) }

// Shares returns the chain with a shared row divided among its versions, so that each can be compared with a row of its
// own. A rolled version gets what it has sold, and the last one the rest. Any other chain is returned as it is.
func (c Chain) Shares() Chain {
	if c.ShowsFree() {
		return c.sharesOfQuota()
	}

	rest, allOrders, shared := c.SharedRow()
	if !shared {
		return c
	}
	withoutOrder := rest.Sold - allOrders - max(c.Last().Withheld, 0)
	unexplained := withoutOrder
	for _, v := range c.rolled() {
		unexplained -= max(v.Withheld, 0)
	}
	shares := slices.Clone(c)
	for i, v := range c.rolled() {
		orders, withheld := v.Active+v.Unknown, max(min(withoutOrder, v.Withheld), 0)
		// With reselling off, units that are sold without an order count as followed.
		followed := max(min(unexplained, v.Followed, v.Kept-orders-withheld), 0)
		own := withheld + followed
		withoutOrder, unexplained = withoutOrder-withheld, unexplained-followed
		shares[i].Row = &Row{Total: orders + own, Sold: orders + own}
		rest.Total -= orders + own
		rest.Sold -= orders + own
	}
	shares[len(c)-1].Row = &rest
	return shares
}
