package ledger

// Evidence is what a loader has read from the shop about the retained versions of one SKU. Its maps are keyed by version.
type Evidence struct {
	Rows   map[int64]Row
	Orders map[int64]Orders
	// Unplaced counts the orders that name no version, and are not cancelled.
	Unplaced int64
}

// Count adds orders of a version. Below zero, the version is unknown.
func (e *Evidence) Count(version int64, more Orders) {
	if version < 0 {
		e.Unplaced += more.Standing()
		return
	}

	if e.Orders == nil {
		e.Orders = map[int64]Orders{}
	}
	n := e.Orders[version]
	e.Orders[version] = Orders{n.Active + more.Active, n.Cancelled + more.Cancelled, n.Unknown + more.Unknown}
}

// With joins a version, as the registry has it, to the shop's rows and orders.
func (v Version) With(e Evidence) Version {
	v.Orders = e.Orders[v.Number]
	v.Row = nil
	v.Overdraft = 0

	for number, row := range e.Rows {
		if number == v.Number {
			v.Row = &row
		} else {
			v.Overdraft += max(row.Sold-row.Total, 0)
		}
	}
	return v
}
