package ledger

import "slices"

// An order that is cancelled after its version's roll frees a unit that nobody can buy there. This file finds such units, so that
// they can be carried to the last version. A carry has two steps: the shop moves the units from the old row's total to the
// new one's, and a stock adjustment gives them to Redis.
//
// Suppose version 1 has kept 20 units, and 5 of its orders are then cancelled. Version 2 has 80 units:
//
//	old row   new row   the 5 unused units
//	20/15     80/0      are in the old row, and must be moved first
//	17/15     83/0      2 are in the old row, and 3 have arrived
//	15/15     85/0      have all arrived
//	20/20     80/0      were not restocked, so they count as sold without an order, and none is unused
//	15/15     80/0      are in no row, so no carry names them: see [Chain.InNoRow]

// Carry is free units of a rolled version that the last version could sell.
type Carry struct {
	Move
	// Arrived is the part that the last version's row already has.
	Arrived int64
	// Unproven is the part that no cancelled order accounts for. An operator must count it first.
	Unproven int64
	// Automatic is the part that the daemon may carry. It is 0 outside shop.stock, because the daemon changes no other table.
	Automatic int64
	// NeedsFollow means that the usual command, `scope supply --add --from-version`, would refuse the units.
	// The shop must move them itself, in shop.stock too, and then run `--follow`.
	NeedsFollow bool
	// MayShareRow means that the old row is only a guess. If one row serves all versions, the units may be on sale already.
	MayShareRow bool
}

// InOldRow is the part that the shop's table must first move to the last version's row. If the view lacks the old row, only an
// operator can tell whether the units are there.
func (c Carry) InOldRow() int64 { return c.Units - c.Arrived }

// Leftover is the kept units of a rolled version that cancelled orders have freed. A carry is proven up to this number.
func (v Version) Leftover() int64 { return max(v.Capacity()-v.orders(), 0) }

// unused is the kept units of a rolled version that no order has, and that its row does not count as sold.
//
// An order that has vanished may be deleted, which frees its unit, or archived, which does not. Only a row can tell. Without
// one, each cancelled order frees one unit, once: a version with 10 of them that has given up 10 units has no more.
func (v Version) unused() int64 {
	if v.Row == nil {
		return upTo(v.Leftover()-v.unplaced, v.Cancelled-v.Gave)
	}

	return max(v.Usable()-v.orders(), 0)
}

// MayCarry is false if the rows alone show that there is no carry. It needs no orders, and saves counting them.
// An old row that has sold all its own and its kept units has none to give. A shared row does not tell.
func (c Chain) MayCarry() bool {
	return c.MayShareRow() || slices.ContainsFunc(c.rolled(), func(v Version) bool {
		return v.Row == nil || v.Row.Sold < max(v.Kept, v.Row.Total)
	})
}

// Carries returns the units that can go forward to the last version, in at most one carry per rolled version.
//
// Unused units come first. An old row may also have free units that its version did not keep, as after a delivery to that row.
// They are named only if the version has no carry of unused ones. They may be a total that was never lowered, and a count
// that refutes them must not hold up the proven ones.
func (c Chain) Carries() []Carry {
	carries, left := c.books().keptCarries()

	for _, v := range c.rolled() {
		hasCarry := slices.ContainsFunc(carries, func(carry Carry) bool { return carry.Version == v.Number })
		notKept := Move{v.Number, upTo(v.balance(), left.inOldRows)}
		if hasCarry || notKept.Units == 0 {
			continue
		}

		carries = append(carries, Carry{Move: notKept, Unproven: notKept.Units, NeedsFollow: c.needsFollow(notKept)})
		left.inOldRows -= notKept.Units
	}

	if c.mayBeSharedUnrecorded() {
		for i, carry := range carries {
			carries[i].MayShareRow = carry.InOldRow() > 0
		}
	}

	return carries
}

// mayBeSharedUnrecorded reports whether the layout is unknown, and nothing in the view speaks against one row for all versions.
func (c Chain) mayBeSharedUnrecorded() bool {
	return c.Layout() == UnknownLayout && c.WithLayout(SharedLayout).ContradictedLayout() == UnknownLayout && c.MayShareRow()
}

// needsFollow reports whether `--from-version` would refuse free units of an old row that its version did not keep. Such units
// were never part of the sale, and that command adds nothing to it. The exception is units that the shop had moved to the old
// row for late payments: Redis has followed those down, so moving them back restores as many followed units.
func (c Chain) needsFollow(m Move) bool {
	if c.Find(m.Version).Layout == ReferenceLayout { // the command moves the totals
		return c.AddFrom(m).Units() < m.Units
	}

	return c.withTotalsMoved(m).restorable() < m.Units
}

// InNoRow counts the kept units of cancelled orders that no carry names, because no row shows them. Either a total is too
// low or the goods are gone, which only a count can tell. A shared row has no totals to get wrong, and a roll of
// shop.stock names what it leaves out.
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

// keptCarries returns the carries of unused units, oldest version first, and what they leave of the pool.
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

// arrived adds up the unused units that the last version's row already has.
func (b books) arrived() (units int64) {
	carries, _ := b.keptCarries()
	for _, c := range carries {
		units += c.Arrived
	}

	return units
}

// pool holds the limits that all rolled versions share. Each carry uses some up, so that two never name the same unit.
type pool struct {
	unused    int64 // of all rolled versions, less those that another one's debt needs
	inOldRows int64 // their net free units
	surplus   int64 // of the last version's row
	doubt     int64 // the part of that surplus that late payments may have used
}

func (b books) pool() pool {
	unused := b.sumRolled(Version.unused)

	// Debts come first: of 5 unused units beside a debt of 2, 3 remain. All 5 remain if 2 followed units of the last version
	// cover the debt already. The stock then has 5 units that neither the last version nor an old order has.
	afterDebts := unused - b.sumRolled(Version.debt)
	unclaimed := b.stock() - b.versions.Last().Units - b.sumRolled(Version.orders)
	spare := max(afterDebts, unclaimed)

	return pool{unused: upTo(spare, unused-b.notRestocked()), inOldRows: b.inOldRows(), surplus: b.surplus(), doubt: b.doubt()}
}

// take finds a version's unused units in the rows. Of 3 unused units, with 1 free in the old row and a surplus of 1 in the
// new one, it carries 2. The third is in no row. If the view lacks the old row, all are named, and an operator must look there.
func (p *pool) take(v Version) Carry {
	unused := min(v.unused(), p.unused)
	c := Carry{Move: Move{v.Number, unused}}

	if v.Row == nil { // nothing shows a restock, so doubtful units must not pass for arrived ones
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
		// The daemon moves proven units out of the old row. Units are alike, so the arrived ones count as the unproven
		// ones first: of 5 units with 2 arrived and 1 unproven, it moves 3.
		c.Automatic = c.Units - max(c.Arrived, c.Unproven)
	}

	p.unused -= c.Units
	p.surplus -= c.Arrived

	return c
}

// arrived is how many of the unused units that are gone from the version's row are in the surplus of the last one.
//
// A shop may have left units of cancelled orders out of both totals during the roll. They are gone too, but were never moved.
// If 10 are gone, all left out, a surplus of exactly 10 is taken for the shop's correction. A surplus of 50 is a delivery, and
// the 10 stay in no row.
func (v Version) arrived(gone, surplus int64) int64 {
	switch {
	case v.Layout == ReferenceLayout: // its roll leaves out only doubtful units, which the version does not keep
		return upTo(gone, surplus)
	case gone == surplus:
		return gone
	default:
		return upTo(gone-v.LeftOut, surplus)
	}
}

// withTotalsMoved returns a copy of the chain in which the shop has moved units from an old row to the last one.
func (c Chain) withTotalsMoved(m Move) Chain {
	moved := slices.Clone(c)
	changeTotal(moved.Find(m.Version), -m.Units)
	changeTotal(&moved[len(moved)-1], m.Units)
	return moved
}

// changeTotal gives the version a new row, because other copies of the version may point to the old one.
func changeTotal(v *Version, units int64) {
	if v.Row != nil {
		v.Row = &Row{Total: v.Row.Total + units, Sold: v.Row.Sold}
	}
}
