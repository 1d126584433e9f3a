package ledger

import "slices"

// Carry is free units of a rolled version that the last version could sell.
type Carry struct {
	Move
	// Arrived is the part that the last version's row already has.
	Arrived int64
	// Unproven is the part that no cancelled order accounts for. An operator must count it first.
	Unproven int64
	// Automatic is the part that the daemon may carry. It can change only shop.stock.
	Automatic int64
	// NeedsFollow means that `--from-version` would refuse the units. The shop must move them itself, in shop.stock too, and
	// then run `--follow`.
	NeedsFollow bool
	// MayShareRow means that the old row is only a guess. If one row serves all versions, the units may be on sale already.
	MayShareRow bool
}

// InOldRow is the part that the shop's table must first move to the last version's row. If the view lacks the old row, only an
// operator can tell whether the units are there.
func (c Carry) InOldRow() int64 { return c.Units - c.Arrived }

// Leftover is the units of a rolled version whose orders were cancelled. Nobody can buy them there.
func (v Version) Leftover() int64 { return max(v.Capacity()-v.orders(), 0) }

// unused is the kept units of a rolled version that no order has. Only a row can tell a deleted order from an archived one.
// Without it, a version with 10 cancelled orders that has given up 10 units has none, however many orders are missing.
func (v Version) unused() int64 {
	if v.Row == nil {
		return upTo(v.Leftover()-v.unplaced, v.Cancelled-v.Gave)
	}
	return max(v.Usable()-v.orders(), 0)
}

// MayCarry reports whether the rows leave that possible. It needs no orders.
func (c Chain) MayCarry() bool {
	return c.MayShareRow() || slices.ContainsFunc(c.rolled(), func(v Version) bool {
		return v.Row == nil || v.Row.Sold < max(v.Kept, v.Row.Total)
	})
}

// Carries returns the units that can go forward to the last version, in at most one carry per rolled version.
//
// Kept units come first. A version's other free units are named only once it has no kept ones left. They may be a total
// that was never lowered, and a count that refutes them must not hold up the proven ones.
func (c Chain) Carries() []Carry {
	carries, left := c.books().keptCarries()
	for _, v := range c.rolled() {
		named := slices.ContainsFunc(carries, func(carry Carry) bool { return carry.Version == v.Number })
		units := upTo(v.balance(), left.inOldRows)
		if named || units == 0 {
			continue
		}

		move := Move{v.Number, units}
		carries = append(carries, Carry{Move: move, Unproven: units, NeedsFollow: c.needsFollow(move)})
		left.inOldRows -= units
	}

	mayShareRow := c.Layout() == UnknownLayout && c.WithLayout(SharedLayout).ContradictedLayout() == UnknownLayout && c.MayShareRow()
	for i, carry := range carries {
		carries[i].MayShareRow = mayShareRow && carry.InOldRow() > 0
	}

	return carries
}

// needsFollow reports whether `--from-version` would refuse free units of an old row that its version did not keep.
func (c Chain) needsFollow(m Move) bool {
	if c.Find(m.Version).Layout == ReferenceLayout { // the command moves the totals
		return c.AddFrom(m).Units() < m.Units
	}

	return c.withTotalsMoved(m).restorable() < m.Units
}

// InNoRow counts the kept units of cancelled orders that no carry names, because no row shows them. Either a total is too
// low or the goods are gone, which only a count can tell.
func (c Chain) InNoRow() int64 {
	b := c.books()
	if b.shared || c.recorded(ReferenceLayout) {
		return 0
	}

	units := b.sumRolled(func(v Version) int64 { return max(v.Leftover()-v.unplaced, 0) - v.debt() })
	carries, _ := b.keptCarries()
	for _, carry := range carries {
		units -= carry.Units - carry.Unproven
	}
	return max(units, 0)
}

// keptCarries returns the carries of kept units, oldest first, and what they leave of the pool.
func (b books) keptCarries() (carries []Carry, left pool) {
	if len(b.versions) < 2 {
		return nil, left
	}

	left = b.pool()
	for _, v := range b.versions.rolled() {
		if carry := left.take(v); carry.Units > 0 {
			carries = append(carries, carry)
		}
	}
	return carries, left
}

// arrived adds up the kept units that the last version's row already has.
func (b books) arrived() (units int64) {
	carries, _ := b.keptCarries()
	for _, c := range carries {
		units += c.Arrived
	}

	return units
}

// pool holds the limits that the carries of all rolled versions share.
type pool struct {
	spare     int64 // unused units that no debt needs
	inOldRows int64
	surplus   int64
	doubt     int64
}

func (b books) pool() pool {
	unused := b.sumRolled(Version.unused)
	inRoom := b.stock() - b.versions.Last().Units - b.sumRolled(Version.orders)
	afterDebts := max(inRoom, unused-b.sumRolled(Version.debt))

	return pool{spare: upTo(afterDebts, unused-b.notRestocked()), inOldRows: b.inOldRows(), surplus: b.surplus(), doubt: b.doubt()}
}

// take finds a version's unused units in the rows. Of 3 unused units, with 1 free in the old row and a surplus of 1 in the
// new one, it carries 2. The third is in no row.
func (p *pool) take(v Version) Carry {
	unused := min(v.unused(), p.spare)
	c := Carry{Move: Move{v.Number, unused}}
	if v.Row == nil { // nothing shows a restock, so the surplus may be what late payments took
		c.Arrived = v.arrived(unused, p.surplus-p.doubt)
	} else {
		free := upTo(v.balance(), p.inOldRows)
		inOldRow := min(unused, free)
		c.Arrived = v.arrived(unused-inOldRow, p.surplus)
		c.Units = inOldRow + c.Arrived
		p.inOldRows -= inOldRow
	}

	c.Unproven = max(c.Units-v.Leftover(), 0)
	if v.Layout == ReferenceLayout {
		c.Automatic = c.Units - max(c.Arrived, c.Unproven)
	}

	p.spare -= c.Units
	p.surplus -= c.Arrived
	return c
}

// arrived is how many of the units that have left the version's row are in the surplus of the last one. If the shop left
// 10 units out at the roll, a surplus of exactly 10 is its correction. A surplus of 50 is a delivery, and the 10 stay in no row.
func (v Version) arrived(gone, surplus int64) int64 {
	if v.Layout == ReferenceLayout { // its roll leaves out only doubtful units, which the version does not keep
		return upTo(gone, surplus)
	}
	if gone == surplus {
		return gone
	}
	return upTo(gone-v.LeftOut, surplus)
}

// withTotalsMoved returns a copy of the chain in which the shop has moved units from an old row to the last one.
func (c Chain) withTotalsMoved(m Move) Chain {
	moved := slices.Clone(c)
	changeTotal(moved.Find(m.Version), -m.Units)
	changeTotal(&moved[len(moved)-1], m.Units)
	return moved
}

// changeTotal replaces the row, which other copies of the version may share.
func changeTotal(v *Version, units int64) {
	if v.Row != nil {
		v.Row = &Row{Total: v.Row.Total + units, Sold: v.Row.Sold}
	}
}
