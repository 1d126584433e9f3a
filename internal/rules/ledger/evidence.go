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
	if row, shown := e.Rows[v.Number]; shown {
		v.Row = &row
	}

	v.Overdraft = e.overdraftBeside(Round{Version: v})

	return v
}

// overdraftBeside adds up what the other rows have sold beyond their totals. If versions 1 and 2 both show 20/25 (total/sold),
// that is 0 for version 2, whose row it may be. It is 10 for a version 3 with other numbers: that shop keeps a row per version,
// and to take two rows for one would offer units that it lacks.
func (e *Evidence) overdraftBeside(own Round) (units int64) {
	for number, row := range e.Rows {
		if other := (Round{Orders: e.Orders[number], Row: &row}); number != own.Number && !other.sharesRow(own) {
			units += max(row.Sold-row.Total, 0)
		}
	}

	return units
}
