package ledger

import (
	"slices"
)

// InheritsRow reports whether the chain's only stock row has also served versions before the chain: an earlier round of
// the sale, or rolled versions whose retention has ended. It needs no orders.
func (c Chain) InheritsRow() bool {
	return len(c) > 0 && c[0].RowServedEarlier && c.Last().hasRow() && !slices.ContainsFunc(c.rolled(), Version.hasRow)
}

// deductEarlierSales takes the sales of those versions out of an inherited row.
//
// Their orders are not counted, and may be archived. So earlier sales are the units that both the row's counter and its
// total have beyond the chain's. They leave both numbers, which keeps the row's free stock as it is.
//
// Suppose a first round has sold 30 of 100 units, and a second round of 70 has 10 orders:
//
//	row (total/sold)                     earlier sales   what remains
//	100/40                               30              70/10
//	100/41, after a sale by staff        30              70/11
//	105/40, after a delivery             30              75/10
//	100/39, after an old cancellation    29              71/10
//	 70/10, reset for the second round    0              70/10
func (c Chain) deductEarlierSales() {
	if !c.InheritsRow() || c.ShowsFree() {
		return
	}

	last := &c[len(c)-1]
	expected := Row{Total: c.KeptByRolled() + last.Units + last.Withheld}
	for _, v := range c {
		expected.Sold += v.orders() + max(v.Withheld, 0)
	}

	inBoth := min(last.Row.Sold-expected.Sold, last.Row.Total-expected.Total)
	last.earlierSales = max(inBoth, 0)
	last.Row = &Row{Total: last.Row.Total - last.earlierSales, Sold: last.Row.Sold - last.earlierSales}
}

// EarlierSales is the sales of the versions before the chain, which [Chain.With] has taken out of an inherited row.
func (c Chain) EarlierSales() int64 {
	if len(c) == 0 {
		return 0
	}

	return c.Last().earlierSales
}

// KeptByRolled adds up the units that stay with the rolled versions.
func (c Chain) KeptByRolled() (units int64) {
	for _, v := range c.rolled() {
		units += v.Kept
	}

	return units
}

// WholeRow returns a version's row as the shop's table has it, with the parts of all versions. It is zero if there is none.
func (c Chain) WholeRow(number int64) Row {
	row, _, shared := c.SharedRow()
	if !shared {
		v := c.Find(number)
		if v == nil || v.Row == nil {
			return Row{}
		}
		row = *v.Row
	}

	row.Total += c.EarlierSales()
	row.Sold += c.EarlierSales()

	return row
}
