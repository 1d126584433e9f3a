package ledger

// CoversExcess reports whether the chain has more active orders than units, and the shop's table shows goods for them all.
// Late payments of resold units are then no oversale. The caller must check that the excess consists of such payments.
//
// Suppose a quota of 10 has 13 orders:
//
//	row         covered
//	410/13      yes
//	 13/13      yes
//	 10/13      no: the row is overdrawn
//	410/10      no: the payments have deducted nothing
//	397 free    yes, even if they have deducted nothing
//	  0 free    no: three payments that deduct nothing from an empty row look the same
//
// A counter that includes earlier rounds proves as little as the free units, and is judged like them. Neither reveals
// payments that deducted nothing and have got their units in Redis since.
func (c Chain) CoversExcess() bool {
	b := c.books()
	excess := -b.room()
	if excess <= 0 {
		return false
	}

	if c.LacksOwnCounter() {
		return c.WholeRow(c.Last().Number).Free() >= excess
	}

	var free int64
	for _, v := range b.versions {
		switch {
		case v.Row == nil && (v.Successor == 0 || v.debt() > 0): // nothing shows a deduction
			return false
		case v.Row == nil:
		case v.Row.Sold < v.orders():
			return false
		default:
			free += v.Row.Free()
		}
	}

	return free >= b.doubt() // doubtful units may exist only in a total
}
