package ledger

// Tally tells restocked cancellations from an order view that calls paid orders inactive. Orders, late payments and restocked
// cancellations leave it unchanged. An order that turns inactive without a restock lowers it by one.
//
// For a counter, it is the active orders minus the counter. Without one, it is the active orders plus the free units:
//
//	event                            active   free   tally
//	A sale of 60 units begins.       0        61     61
//	It sells out.                    60       1      61
//	36 orders are cancelled.         24       37     61
//	Instead, the view turns wrong.   24       1      25
//
// Regular orders lower it too. A delivery raises that of the free units, and so can hide a wrong view.
type Tally struct {
	Units    int64
	FreeOnly bool // the two forms cannot be compared
}

// Tally needs the orders and the row of one snapshot.
func (v Version) Tally() Tally {
	if v.Row.FreeOnly {
		return Tally{Units: v.Active + v.Row.Free, FreeOnly: true}
	}
	return Tally{Units: v.Active - v.Row.Sold}
}

// FallSince is by how much the tally is below an earlier one. known is false if that is nil, or of the other form.
func (t Tally) FallSince(earlier *Tally) (units int64, known bool) {
	if earlier == nil || earlier.FreeOnly != t.FreeOnly {
		return 0, false
	}
	return max(earlier.Units-t.Units, 0), true
}
