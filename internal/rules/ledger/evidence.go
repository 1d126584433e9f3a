package ledger

import "slices"

// Evidence is what a loader has read from the shop about the versions of one SKU. Its maps are keyed by version.
type Evidence struct {
	Rows   map[int64]Row
	Orders map[int64]Orders // nil: they were not counted

	// Unplaced counts the orders that name no version, and are not cancelled.
	Unplaced int64
	// Final marks the versions that can get no further order through Redis.
	Final map[int64]bool
}

// Orders counts those of one version.
type Orders struct{ Active, Cancelled, Unknown int64 }

// Count adds orders of a version. Below zero, the version is unknown.
func (e *Evidence) Count(version int64, more Orders) {
	if e.Orders == nil {
		e.Orders = map[int64]Orders{}
	}

	if version < 0 {
		e.Unplaced += more.Active + more.Unknown
		return
	}

	n := e.Orders[version]
	e.Orders[version] = Orders{n.Active + more.Active, n.Cancelled + more.Cancelled, n.Unknown + more.Unknown}
}

// With joins a chain, as the registry has it, to the shop's rows and orders. It returns a copy. Every loader builds its facts here.
//
// If the orders were not counted, the rows stay as the view shows them, and only the methods that need no orders may be used.
func (c Chain) With(e Evidence) Chain {
	joined := slices.Clone(c)
	for i := range joined {
		v := &joined[i]
		orders := e.Orders[v.Number]
		v.Active = orders.Active
		v.Cancelled = orders.Cancelled
		v.Unknown = orders.Unknown

		v.Row = nil
		if row, shown := e.Rows[v.Number]; shown && !e.wasReset(v.Number) {
			v.Row = &row
		}
	}

	if e.Orders != nil {
		joined.addUnplaced(e.Unplaced)
		joined.deductEarlierSales()
	}

	return joined
}

// wasReset reports whether the shop has cleared a version's row to 0 of 0 after its sale. Such a row counts as deleted, or all
// its orders would be an overdraft. Without orders, the row is simply right.
func (e *Evidence) wasReset(version int64) bool {
	return e.Rows[version] == Row{} && e.Orders[version].Active > 0 && e.Final[version]
}

// addUnplaced counts orders that name no version as unknown ones of the last version. They may hold the units of a rolled one.
func (c Chain) addUnplaced(orders int64) {
	for i := range c {
		if i < len(c)-1 {
			c[i].unplaced += orders
		} else {
			c[i].Unknown += orders
		}
	}
}
