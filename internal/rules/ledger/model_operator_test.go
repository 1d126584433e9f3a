package ledger_test

import (
	"slices"

	"github.com/seckill/reconciler/internal/rules/ledger"
)

// The operator's commands. Each reports whether it was advised and has changed something. The operator obeys, and
// knows only the shop's layout and whether it restocks. The shelf is counted only where the advice asks for that.

// refute counts unproven units, and takes those that are missing out of their row.
func (s *shop) refute(c ledger.Carry) bool {
	missing := min(int8(c.Unproven), s.phantoms())
	if missing <= 0 {
		return false
	}

	inOldRow := min(missing, int8(c.InOldRow()))
	s.row(int8(c.Version - 1)).total -= inOldRow
	s.row(s.last).total -= missing - inOldRow
	return true
}

// moveAsAdvised is the first step that `status` names for a shop's own table.
func (s *shop) moveAsAdvised() bool {
	if s.table != rowPerVersion || s.forgets {
		return false
	}
	for _, c := range s.chain().Carries() {
		if c.InOldRow() > 0 {
			return s.refute(c) || s.moveTotal(c.Version, int8(c.InOldRow()))
		}
	}
	return false
}

// carryAsAdvised takes all steps that `status` names, up to its command.
func (s *shop) carryAsAdvised() bool {
	for _, c := range s.chain().Carries() {
		if s.stateLayout(c) || s.refute(c) || s.takeSteps(c) {
			return true
		}
	}
	return false
}

// stateLayout is `scope roll --stock-layout shared`.
func (s *shop) stateLayout(c ledger.Carry) bool {
	refused := s.chain().WithLayout(ledger.SharedLayout).Layout() != ledger.SharedLayout
	if !c.MayShareRow || !s.table.oneRow() || refused {
		return false
	}

	for i := range s.last {
		s.versions[i].layout = int8(slices.Index(layouts, ledger.SharedLayout))
	}

	return true
}

func (s *shop) takeSteps(c ledger.Carry) bool {
	if (s.table == rowPerVersion || c.NeedsFollow) && c.InOldRow() > 0 {
		s.moveTotal(c.Version, int8(c.InOldRow()))
	}
	if c.NeedsFollow {
		s.follow()
		return true
	}

	if !s.restocks && (s.table == noView || s.table == oldRowDropped) {
		c.Units = c.Arrived
	}
	return s.addFrom(c.Move)
}

// addFrom is `scope supply --add --from-version`.
func (s *shop) addFrom(request ledger.Move) bool {
	a := s.chain().AddFrom(request)
	if request.Units == 0 || a.Units() < request.Units || !s.totalCovers(request.Units, a) {
		return false
	}

	if a.InOldRow > 0 {
		s.moveTotal(request.Version, int8(a.InOldRow))
	}
	s.apply(ledger.Plan{Carries: a.Carries, Followed: a.Followed, Difference: int64(s.onSale().booked)})
	return true
}

// totalCovers is the check that `--add` makes of a shop's own table.
func (s *shop) totalCovers(units int64, a ledger.Addition) bool {
	sale := s.sale()
	if s.showsFree {
		return units-a.Units() <= max(sale.Chain.Surplus(), 0)
	}

	if s.table == referenceStock || sale.Row == nil {
		return true
	}

	raised := sale.Row.Total-sale.Chain.SettledOverdraft() >= sale.Units+sale.Withheld+units

	return raised && units <= max(sale.Addable(s.resells, units), a.Units())
}

// add is `scope supply --add`, which raises only the total of shop.stock itself.
func (s *shop) add(units int8) bool {
	if !s.totalCovers(int64(units), s.chain().Add(int64(units))) {
		return false
	}
	s.apply(s.sale().Plan(true, ledger.Permission{Adding: int64(units), RaisesTotal: s.table == referenceStock}).OnlyRepayments())

	for _, m := range s.chain().Add(int64(units)).Carries {
		s.carry(m.Version, int8(m.Units))
		units -= int8(m.Units)
	}
	if s.table == referenceStock {
		s.onSale().total += units
	}
	s.onSale().units += units
	s.counted += units
	return true
}

// deliverAndAdd is the manual's way to put a delivery on sale.
func (s *shop) deliverAndAdd() bool {
	if s.table != referenceStock {
		s.row(s.last).total++
	}
	s.shelf++
	s.owned++
	return s.add(1)
}

// addArrived uses a plain `--add`, as the console does, for units that the shop has moved to the newest row.
func (s *shop) addArrived() bool {
	for _, c := range s.chain().Carries() {
		if c.Arrived > 0 && s.table != referenceStock {
			return s.refute(c) || s.add(int8(c.Arrived))
		}
	}
	return false
}

// countDoubtful adds the doubtful units if they are in stock, and otherwise lowers the total.
func (s *shop) countDoubtful() bool {
	units := int8(s.plan(ledger.Permission{}).Doubtful)
	if units == 0 {
		return false
	}
	if missing := min(units, s.phantoms()); missing > 0 {
		s.row(s.last).total -= missing
		return true
	}

	if s.table == referenceStock {
		s.onSale().total -= units
	}
	return s.add(units)
}

// countInNoRow adds the units that a finding or a roll has named as being in no row, as far as they are in stock.
func (s *shop) countInNoRow() bool {
	units := min(int8(s.chain().InNoRow())+s.namedByRolls, -s.phantoms())
	if units <= 0 {
		return false
	}

	if s.table == referenceStock {
		s.namedByRolls -= units
	} else {
		s.row(s.last).total += units
	}
	return s.add(units)
}

// coverOverdraft follows the runbook for a counter beyond its total.
func (s *shop) coverOverdraft() bool {
	newest := s.onSale()
	for i := range s.last {
		old := &s.versions[i]
		if units := min(old.sold-old.total, newest.total-newest.sold); units > 0 && s.overdraws {
			old.total += units
			newest.total -= units
			return true
		}
	}
	return false
}

// namesUnits reports whether `status`, a finding or a roll has told the operator of units that are not on sale.
func (s *shop) namesUnits() bool {
	chain := s.chain()
	return s.plan(everything).Doubtful+chain.InNoRow() > 0 || len(chain.Carries()) > 0 || s.namedByRolls > 0 || s.past&warnedOfTotals != 0
}

// everything is the permission of `scope supply --follow`.
var everything = ledger.Permission{Lower: true, Raise: true, Grant: true}

func (s *shop) follow() bool {
	p := s.plan(everything)
	s.apply(p)
	return p.Moves()
}

// approve approves an offers_too_many or offers_too_few task.
func (s *shop) approve() bool {
	found := s.plan(ledger.Permission{})
	if found.TooMany+found.TooFew == 0 {
		return false
	}
	s.apply(s.plan(ledger.Permission{Lower: found.TooMany > 0, Raise: found.TooFew > 0}))
	return true
}

// release approves an order_missing task. That is refused unless the shop's counter equals its orders.
func (s *shop) release() bool {
	var orders int8
	for i := range s.last + 1 {
		if s.row(i) == s.row(s.last) {
			orders += s.versions[i].active()
		}
	}
	if s.onSale().deleted == 0 || s.table == noView || s.row(s.last).sold != orders {
		return false
	}
	s.onSale().deleted = 0
	return true
}
