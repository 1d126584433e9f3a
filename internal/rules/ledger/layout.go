package ledger

import "slices"

// Layout says whether the versions that a roll has joined draw on one row of the shop's stock table.
type Layout string

// The layouts. A roll records one of the first three, and an operator can correct it.
const (
	UnknownLayout  Layout = ""
	SharedLayout   Layout = "shared"
	SeparateLayout Layout = "separate"
	// ReferenceLayout is that of shop.stock, whose rows are separate whatever they show.
	ReferenceLayout Layout = "reference"
)

func (l Layout) String() string {
	if l == UnknownLayout {
		return "unknown"
	}
	return string(l)
}

// RollReadings is what the stock view showed during a roll. A nil row was not shown. Where the old version has no row,
// that of the newest version before it stands in.
type RollReadings struct {
	Closed   *Row // under the old version, when it closed
	Old, New *Row // under both versions, just before the new one opened

	FollowsRegistry bool // the view takes its version from the registry
}

// Layout decides the layout of a roll. Where the numbers cannot, as before the first sale, a view that follows the registry
// does: its row has passed from the old version to the new one.
func (r RollReadings) Layout() Layout {
	if r.New != nil && r.New.FreeOnly {
		return SharedLayout
	}

	layout := r.layoutByNumbers()
	if layout == UnknownLayout && r.FollowsRegistry && r.Old == nil && r.New != nil {
		return SharedLayout
	}

	return layout
}

// layoutByNumbers compares the rows. The new version has sold nothing yet, so a row of its own counts no sales, while a
// shared one still counts those of the old version. Readings that fit both layouts, or neither, leave it unknown.
func (r RollReadings) layoutByNumbers() Layout {
	switch {
	case r.Old != nil && r.New != nil && *r.Old != *r.New:
		return SeparateLayout
	case r.Closed == nil || r.Closed.Sold <= 0:
		return UnknownLayout
	case r.showClosedRow():
		return SharedLayout
	case r.New != nil && r.Old == nil && r.New.Sold == 0 && r.New.Total != r.Closed.Total:
		return SeparateLayout
	default:
		return UnknownLayout
	}
}

// showClosedRow reports whether the closed row is still in use as the new version opens.
func (r RollReadings) showClosedRow() bool {
	if r.New != nil {
		return r.New.continues(*r.Closed)
	}
	return r.Old != nil && r.Old.Total > r.Old.Sold && r.Old.continues(*r.Closed) // a row of its own is capped
}

// continues reports whether r is the closed row. The shop may have changed its counter or its total between the readings,
// but not both, and a total of exactly the unsold units suggests a new row.
func (r Row) continues(closed Row) bool {
	return r.Sold > 0 && (r.Total == closed.Total || r.Sold == closed.Sold && r.Total != closed.Total-closed.Sold)
}

// Layout returns the layout of the whole chain: shared, separate or unknown. It is [Chain.RecordedLayout], unless the
// stock view contradicts that. It needs the orders if [Chain.MayShareRow] holds.
func (c Chain) Layout() Layout {
	if c.ContradictedLayout() != UnknownLayout {
		return UnknownLayout
	}
	return c.RecordedLayout()
}

// RecordedLayout returns what the rolls have recorded, unless they disagree. Rows that differ need no record. It needs no orders.
func (c Chain) RecordedLayout() Layout {
	switch {
	case c.ShowsFree():
		return SharedLayout
	case len(c) < 2 || c.recorded(ReferenceLayout):
		return SeparateLayout
	case c.recorded(SharedLayout):
		if c.recorded(SeparateLayout) || c.recorded(UnknownLayout) || c.rowsDiffer() {
			return UnknownLayout
		}
		return SharedLayout
	case c.rowsDiffer(), c.recorded(SeparateLayout):
		return SeparateLayout
	default:
		return UnknownLayout
	}
}

// ContradictedLayout returns the record that the stock view contradicts, or [UnknownLayout] if there is none. That record
// must be cleared, because archived orders can make the numbers fit it again.
func (c Chain) ContradictedLayout() Layout {
	shared, separate := c.recorded(SharedLayout), c.recorded(SeparateLayout)
	switch {
	case c.ShowsFree():
		return UnknownLayout
	case shared && !separate && c.contradictsShared():
		return SharedLayout
	case separate && !shared && c.contradictsSeparate():
		return SeparateLayout
	default:
		return UnknownLayout
	}
}

// RowMayBeReplaced reports whether the row that is recorded as shared has the total of the last version alone. Either the
// shop has replaced it, or it has lowered the total by exactly the units of the rolled versions.
func (c Chain) RowMayBeReplaced() bool {
	if c.Layout() != SharedLayout || slices.ContainsFunc(c.rolled(), Version.hasRow) {
		return false
	}
	last := c.Last()
	return last.hasRow() && last.Row.Total == last.Units+last.Withheld && slices.ContainsFunc(c.rolled(), func(v Version) bool { return v.Kept > 0 })
}

// HasRow reports whether the stock view shows a row for any version.
func (c Chain) HasRow() bool { return slices.ContainsFunc(c, Version.hasRow) }

func (v Version) hasRow() bool { return v.Row != nil }

func (c Chain) recorded(layout Layout) bool {
	return slices.ContainsFunc(c.rolled(), func(v Version) bool { return v.Layout == layout })
}

// WithLayout returns a copy of the chain in which every roll has recorded the layout.
func (c Chain) WithLayout(layout Layout) Chain {
	stated := slices.Clone(c)
	for i := range stated.rolled() {
		stated[i].Layout = layout
	}
	return stated
}

func (c Chain) rowsDiffer() bool { return c.HasRow() && !c.MayShareRow() }

// contradictsShared reports whether there are several rows, or one that leaves out orders and fits its own version better.
func (c Chain) contradictsShared() bool {
	row := c.onlyRow()
	return c.rowsDiffer() || row != nil && row.Sold < c.Active() && !c.looksShared()
}

// contradictsSeparate reports whether a rolled version shows a row that is too big for it, and fits the whole chain.
// The last version's row proves nothing: archived orders and deliveries can give it any numbers.
func (c Chain) contradictsSeparate() bool {
	tooBig := func(v Version) bool { return v.Row != nil && v.Row.Total > max(v.Kept, v.Active+v.Unknown) }
	return slices.ContainsFunc(c.rolled(), tooBig) && c.looksShared()
}
