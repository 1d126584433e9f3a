//go:build !race

package model

import "testing"

// Orders of a rolled version are paid after their units have moved to the version on sale. The shop accepts them all.
// TestLatePayments covers the old version's bucket, and TestAdjustments a withdrawal under failovers.
func TestDebtsOfARolledVersion(t *testing.T) {
	t.Parallel()
	type m = debtRules
	check[debtSale](t, map[string]configuration[m]{
		"no stock view":            {model: m{}},
		"the old total is raised":  {model: m{view: rowPerVersion}},
		"the unit is moved back":   {model: m{view: rowPerVersion, movesBack: true}},
		"one row for the SKU":      {model: m{view: oneRow}},
		"the old row is overdrawn": {model: m{view: rowPerVersion, overdraws: true}},

		"the overdraft is ignored":        {breaks: "the shop lacks", model: m{view: rowPerVersion, overdraws: true, ignoresOverdraft: true}},
		"nothing charges a debt":          {breaks: "the shop lacks", model: m{neverRepays: true}},
		"the old version gains nothing":   {breaks: "withdrawn twice", model: m{keptStays: true}},
		"a stale repayment counts":        {breaks: "false oversale", model: m{noRevisionCheck: true}},
		"added stock goes on sale first":  {breaks: "added stock", model: m{addsFirst: true}},
		"repaid units count as withheld":  {breaks: "the shop lacks", model: m{view: rowPerVersion, booksAsWithheld: true}},
		"followed units cover no debt":    {breaks: "false oversale", model: m{view: rowPerVersion, movesBack: true, ignoresShop: true}},
		"one row counts as the old one's": {breaks: "withdrawn twice", model: m{view: oneRow, ignoresShop: true, rowIsOldVersions: true}},
	})
}

type stockView uint8

const (
	noStockView stockView = iota
	rowPerVersion
	oneRow
)

type debtRules struct {
	view      stockView
	movesBack bool // at some time after a payment, the shop lowers the new version's total
	overdraws bool // a payment changes no total

	neverRepays, keptStays, noRevisionCheck, addsFirst, booksAsWithheld, ignoresShop, ignoresOverdraft, rowIsOldVersions bool // planted faults
}

// The sale had three units. The roll moved two, and left one for its one active order. Two more orders are cancelled.
const debtStock, debtOrders, debtMostAdded = 3, 3, 2

// repayment is decided on one reading, and may be booked at any later time.
type repayment struct{ units, revision, seen int8 }

type debtSale struct {
	added                       int8 // by operators
	oldActive, newActive        int8
	oldTotal, newTotal, unmoved int8 // the shop's rows, and what it has yet to take out of the new one

	kept, units, followed, withheld, revision int8 // the registry
	available, undecided, owed                int8 // the new version in Redis, and what withdrawals wait for

	decided       repayment
	addedOversold bool
}

func (debtRules) start() debtSale {
	return debtSale{oldActive: 1, oldTotal: 1, kept: 1, newTotal: 2, units: 2, available: 2}
}

// onShelf is the truth, which the daemon cannot read.
func (w *debtSale) onShelf() int8 { return debtStock + w.added - w.oldActive - w.newActive }

func (w *debtSale) offered() int8 { return w.units - w.newActive }

// settle gives available units to the withdrawals that wait.
func (w *debtSale) settle() {
	taken := min(w.available, w.owed)
	w.available, w.owed = w.available-taken, w.owed-taken
}

func (w *debtSale) adjust(units int8) {
	w.units += units
	w.available += max(units, 0)
	w.owed += max(-units, 0)
	w.settle()
}

// capacity is the old version's lower bound. It has a counter above its orders only by a planted fault.
func (m debtRules) capacity(w *debtSale) int8 {
	if m.rowIsOldVersions {
		return min(w.kept, debtOrders) - w.newActive
	}
	return min(w.kept, debtOrders)
}

// room is the law.
func (m debtRules) room(w *debtSale) int8 {
	stock := m.capacity(w) + w.units
	if m.view != noStockView && !m.ignoresShop {
		stock = max(stock, min(stock+w.followed, w.oldTotal+w.newTotal))
	}
	return stock - w.oldActive - w.newActive
}

func (m debtRules) decide(w *debtSale, added int8) repayment {
	units := min(w.offered()-m.room(w), w.offered()+added, w.oldActive-m.capacity(w))
	if units <= 0 || m.neverRepays {
		return repayment{}
	}
	return repayment{units, w.revision, w.units}
}

func (m debtRules) book(w *debtSale, r repayment) {
	if r.units == 0 || !m.noRevisionCheck && (r.revision != w.revision || r.seen != w.units) {
		return
	}
	w.revision++
	w.adjust(-r.units)
	if !m.keptStays {
		w.kept += r.units
	}
	if m.booksAsWithheld {
		w.withheld += r.units
	}
}

// shopFree is what the view shows as free for the new version.
func (m debtRules) shopFree(w *debtSale) int8 {
	if m.view == oneRow {
		return w.oldTotal + w.newTotal - w.oldActive - w.newActive
	}
	if m.ignoresOverdraft {
		return w.newTotal - w.newActive
	}
	return w.newTotal - w.newActive - max(w.oldActive-w.oldTotal, 0)
}

// grant is an operator's --follow for a unit that the rows have free, and that the old version does not keep.
func (m debtRules) grant(w *debtSale) {
	if m.shopFree(w) > w.offered() && m.capacity(w) <= w.oldActive {
		w.followed = max(w.followed-1, 0)
		w.revision++
		w.adjust(1)
	}
}

// follow is what any daemon does about the new version's row, also one that knows no debts.
func (m debtRules) follow(w *debtSale) {
	if m.view == noStockView {
		return
	}
	switch gap := max(m.shopFree(w), 0) - w.offered(); {
	case gap < 0:
		w.followed -= gap
		w.revision++
		w.adjust(gap)
	case gap > 0 && w.withheld > 0:
		w.withheld--
		w.revision++
		w.adjust(1)
	}
}

func (m debtRules) carry(w *debtSale) {
	if m.capacity(w) > w.oldActive {
		w.kept--
		w.adjust(1)
		if w.oldTotal > w.oldActive {
			w.oldTotal--
			w.newTotal++
		}
	}
}

func (m debtRules) next(s *steps[debtSale]) {
	now := &s.from
	when := func(possible bool, what string, change func(*debtSale)) {
		if possible {
			s.try(what, "", change)
		}
	}
	when(now.available > 0, "a buyer reserves", func(w *debtSale) { w.available, w.undecided = w.available-1, w.undecided+1 })
	when(now.undecided > 0, "an order is created", func(w *debtSale) { w.undecided, w.newActive = w.undecided-1, w.newActive+1 })
	when(now.undecided > 0, "a reservation is released", func(w *debtSale) {
		w.undecided, w.available = w.undecided-1, w.available+1
		w.settle()
	})
	when(now.oldActive < debtOrders, "a late payment arrives", func(w *debtSale) {
		w.oldActive++
		if m.view == rowPerVersion && !m.overdraws && w.oldActive > w.oldTotal {
			w.oldTotal++
			w.unmoved += oneIf(m.movesBack)
		}
	})
	when(now.unmoved > 0, "the shop lowers the new total", func(w *debtSale) { w.unmoved, w.newTotal = w.unmoved-1, w.newTotal-1 })
	when(now.oldActive > 0 && now.revision < 2, "an old order is cancelled", func(w *debtSale) { w.oldActive-- })
	when(now.added < debtMostAdded, "an operator adds a unit", func(w *debtSale) {
		if !m.addsFirst {
			m.book(w, m.decide(w, 1))
		}
		before := w.available
		w.added++
		w.newTotal++
		w.adjust(1)
		w.addedOversold = w.available > before && w.available+w.undecided > w.onShelf()
	})
	when(true, "a repayment is decided", func(w *debtSale) { w.decided = m.decide(w, 0) })
	when(true, "it is booked", func(w *debtSale) { m.book(w, w.decided) })
	when(true, "Redis follows the shop", m.follow)
	when(m.overdraws, "an operator follows the shop", m.grant)
	when(true, "a leftover is carried", m.carry)
}

func (m debtRules) violation(w debtSale) string {
	switch oversold := m.room(&w) < 0; {
	case oversold && w.onShelf() >= 0:
		return "a false oversale"
	case !oversold && w.onShelf() < 0 && w.followed == 0: // a raised total may be real stock that replaces a lowered one
		return "silently oversold"
	case w.addedOversold && w.followed == 0:
		return "added stock goes on sale while an order lacks it"
	case w.kept > debtOrders:
		return "a unit is withdrawn twice"
	}
	rests := untilRest(&w, func() {
		w.newTotal, w.unmoved = w.newTotal-w.unmoved, 0
		m.book(&w, m.decide(&w, 0))
		m.follow(&w)
		m.carry(&w)
	})
	switch onSale := w.available + w.undecided - w.owed; {
	case !rests:
		return neverRests
	case onSale > max(w.onShelf(), 0):
		return "a unit is on sale that the shop lacks"
	case onSale+w.followed < w.onShelf(): // a task offers followed units again
		return "a unit is withdrawn twice"
	}
	return ""
}
