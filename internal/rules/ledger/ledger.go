package ledger

import "slices"

// Version holds the facts about one version of a SKU.
type Version struct {
	Number    int64
	Successor int64  // the version to which a roll has moved its unsold units; 0: none
	Kept      int64  // the units that stay with it after that roll
	Gave      int64  // the units that were carried from it since, less those repaid to it
	LeftOut   int64  // by how much the sum of the totals fell during that roll
	Layout    Layout // as recorded for that roll

	Units    int64 // its allocation, with all stock adjustments
	Withheld int64 // withdrawn because the shop counts them as sold
	Followed int64 // withdrawn because the shop has fewer

	WrittenOff int64 // the part of Followed that the daemon took from cancelled orders, and may put back

	RepaidInRow int64 // given back to rolled versions while its row still had them

	Active, Cancelled int64 // orders
	Unknown           int64 // orders that may be active; they never cause an oversale, and never free a unit

	Row *Row // nil: the stock view shows none
	// RowServedEarlier means that the shop has one row for the SKU, and that the SKU had a version before this one.
	RowServedEarlier bool
	earlierSales     int64 // see [Chain.EarlierSales]

	unplaced int64 // see [Evidence]
}

// Row is a row of the shop's stock table.
type Row struct {
	Total, Sold int64
	// FreeOnly means that the stock view shows only the free units. Total and Sold then mean nothing on their own.
	FreeOnly bool
}

// Free is the units that the row has left. Below zero, it is overdrawn.
func (r Row) Free() int64 { return r.Total - r.Sold }

// Chain is the versions that rolls have joined, oldest first. Only the last can be on sale.
type Chain []Version

// ChainOf returns the chain of the numbered version, or nil if that is not among the versions, which are sorted by number.
// They hold only what the registry knows: see [Chain.With].
func ChainOf(versions []Version, number int64) Chain {
	at := slices.IndexFunc(versions, func(v Version) bool { return v.Number == number })
	if at < 0 {
		return nil
	}
	chain := Chain{versions[at]}
	for _, v := range versions[at+1:] {
		if v.Number == chain.Last().Successor {
			chain = append(chain, v)
		}
	}
	slices.Reverse(chain)
	for _, v := range slices.Backward(versions[:at]) {
		if v.Successor == chain.Last().Number {
			chain = append(chain, v)
		}
	}
	slices.Reverse(chain)
	return chain
}

// Last returns the newest version. The chain must not be empty.
func (c Chain) Last() Version { return c[len(c)-1] }

// Find returns the numbered version, or nil.
func (c Chain) Find(number int64) *Version {
	if at := slices.IndexFunc(c, func(v Version) bool { return v.Number == number }); at >= 0 {
		return &c[at]
	}
	return nil
}

func (c Chain) rolled() []Version { return c[:max(len(c)-1, 0)] }

// AffectedByRoll reports whether a roll has joined several versions, or the only one has repaid units to a version whose
// retention has ended since. It needs no orders.
func (c Chain) AffectedByRoll() bool { return len(c) > 1 || c.RepaidInRow() > 0 }

// Stock is how many active orders the chain can serve.
func (c Chain) Stock() int64 { return c.books().stock() }

// Active counts the active orders of all versions.
func (c Chain) Active() (orders int64) {
	for _, v := range c {
		orders += v.Active
	}
	return orders
}

// Room is how many more orders the chain can serve. Below zero it is oversold.
func (c Chain) Room() int64 { return c.Stock() - c.Active() }

// Granted is what operators have put on sale in the version: its units, with those that were withdrawn to match the shop.
func (v Version) Granted() int64 { return v.Units + v.Withheld + v.Followed }

// soldWithoutOrder counts units that were sold offline or not restocked, or whose order is archived.
func (v Version) soldWithoutOrder() int64 {
	if v.Row == nil {
		return max(v.Withheld, 0) // release 0.3.0 could store a negative number
	}
	return max(v.Row.Sold-v.Active-v.Unknown, 0)
}

// free is the unsold units of the version's row. A counter below the orders is not believed.
func (v Version) free() int64 { return max(v.Row.Total-max(v.Row.Sold, v.orders()), 0) }

// balance is the free units of the version's row, or below zero its overdraft. Orders of unknown status overdraw nothing.
func (v Version) balance() int64 {
	if v.Row == nil {
		return 0
	}
	if sold := max(v.Row.Sold, v.Active); sold > v.Row.Total {
		return v.Row.Total - sold
	}
	return v.free()
}

// orders counts those that hold a unit, or may.
func (v Version) orders() int64 { return v.Active + v.Unknown }

// had is the kept units of a rolled version that its orders account for. An archived order frees none.
func (v Version) had() int64 { return min(v.Kept, v.Active+v.Unknown+v.Cancelled) }

// Capacity is how many active orders a rolled version can certainly serve.
func (v Version) Capacity() int64 { return min(v.had(), v.Usable()) }

// Usable is how many of a rolled version's kept units are not sold without an order.
func (v Version) Usable() int64 { return v.Kept - v.soldWithoutOrder() }

// Shortfall is how many of the numbered version's orders must go without a unit, although Redis may show one: it has
// moved to a later version, or the shop lacks it. A row of 76/74 beside an old one of 20/25 lacks 3.
func (c Chain) Shortfall(number int64) int64 {
	switch v := c.Shares().Find(number); {
	case v == nil:
		return 0
	case v.Successor != 0:
		return max(v.Active+v.Unknown-v.Capacity(), 0)
	case v.Row != nil:
		sold := max(v.Row.Sold, v.orders()) + c.Overdraft()
		return max(sold-v.Row.Total, 0)
	default:
		return 0
	}
}

// SoldRange returns the values that the counter of a version's row may have. It may or may not include cancelled orders,
// also those of rolled versions that share the row, and it may differ from the orders by what is booked.
func (c Chain) SoldRange(v Version, booked int64) (least, most int64) {
	cancelled := v.Cancelled
	if c.SharesRow() && v.Number == c.Last().Number {
		for _, earlier := range c.rolled() {
			cancelled += earlier.Cancelled
		}
	}
	return v.Active + min(booked, 0), v.orders() + max(cancelled, booked)
}

// Stranded is how many units the cancelled orders of a rolled version can still hold. Redis shows more of them, because a
// unit that moves to a later version keeps its reservation in the old one.
func (v Version) Stranded() int64 { return max(v.Kept-v.Active, 0) }

// Spare is how many more units the buckets of a rolled version may use, beyond those that are taken. Redis still shows
// the successor's units there.
func (v Version) Spare(taken int64) int64 { return v.Usable() - taken }

// HeldByCancelled is how many of a version's units its cancelled orders may hold: those that the shop's row does not have
// free, and that no other order holds.
func (r Row) HeldByCancelled(units, heldByOthers int64) int64 {
	return max(r.Sold+max(units-r.Total, 0)-heldByOthers, 0)
}
