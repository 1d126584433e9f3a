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
}

// Layout decides the layout of a roll. The new version has sold nothing yet, so a row of its own counts no sales, while a
// shared one still counts those of the old version. Readings that fit both layouts, or neither, leave it unknown.
func (r RollReadings) Layout() Layout {
	switch {
	case r.Old != nil && r.New != nil && *r.Old != *r.New:
		return SeparateLayout
	case r.Closed == nil || r.Closed.Sold <= 0:
		return UnknownLayout
	case r.New != nil && r.New.continues(*r.Closed):
		return SharedLayout
	case r.New == nil && r.Old != nil && r.Old.Total > r.Old.Sold && r.Old.continues(*r.Closed): // a row of its own is capped
		return SharedLayout
	case r.New != nil && r.Old == nil && r.New.Sold == 0 && r.New.Total != r.Closed.Total:
		return SeparateLayout
	default:
		return UnknownLayout
	}
}

// continues reports whether r is the closed row. The shop may have changed its counter or its total between the readings,
// but not both, and a total of exactly the unsold units suggests a new row.
func (r Row) continues(closed Row) bool {
	return r.Sold > 0 && (r.Total == closed.Total || r.Sold == closed.Sold && r.Total != closed.Total-closed.Sold)
}

// Layout returns the layout of the whole chain: shared, separate or unknown. It is what the rolls have recorded, unless they
// disagree or the stock view contradicts them. It needs the orders if [Chain.MayShareRow] holds.
func (c Chain) Layout() Layout {
	recorded := func(layout Layout) bool {
		return slices.ContainsFunc(c.rolled(), func(v Version) bool { return v.Layout == layout })
	}
	switch {
	case len(c) < 2 || recorded(ReferenceLayout):
		return SeparateLayout
	case recorded(SharedLayout):
		if recorded(SeparateLayout) || recorded(UnknownLayout) || c.contradictsShared() {
			return UnknownLayout
		}
		return SharedLayout
	case c.rowsDiffer(), recorded(SeparateLayout) && !c.contradictsSeparate():
		return SeparateLayout
	default:
		return UnknownLayout
	}
}

// WithLayout returns a copy of the chain in which every roll has recorded the layout.
func (c Chain) WithLayout(layout Layout) Chain {
	stated := slices.Clone(c)
	for i := range stated.rolled() {
		stated[i].Layout = layout
	}
	return stated
}

func (c Chain) rowsDiffer() bool {
	return slices.ContainsFunc(c, func(v Version) bool { return v.Row != nil }) && !c.MayShareRow()
}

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
