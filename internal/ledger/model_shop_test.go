package ledger_test

import (
	"fmt"
	"slices"

	"github.com/seckill/reconciler/internal/ledger"
)

// The model shop knows the truth: it counts the units on its shelf, whatever its rows and versions say.

// table is how a shop keeps its stock.
type table uint8

const (
	referenceStock table = iota
	rowPerVersion
	oldRowDropped
	oneRowUnderFirst
	oneRowUnderNewest
	oneRowUnderEach
	noView
)

func (t table) String() string {
	return [...]string{
		"shop.stock", "a row per version", "the old row dropped", "one row under the first version", "one row under the newest version",
		"one row under each version", "no view",
	}[t]
}

func (t table) oneRow() bool { return t >= oneRowUnderFirst }

// habits are what stays the same in a shop.
type habits struct {
	table    table
	deletes  bool // an unpaid order is deleted instead of cancelled
	restocks bool
	resells  bool
	// inflates means that a late payment raises the old version's total without lowering the new one's. Such a shop archives
	// nothing here: an archived order would hide the payment.
	inflates bool
	forgets  bool // to lower the old version's total when units move to the new one
	mixes    bool // it cancels some unpaid orders, and deletes others
	loses    bool // it also sells offline, and writes units off
}

func (h habits) String() string {
	return fmt.Sprintf("%s, deletes=%t restocks=%t resells=%t inflates=%t forgets=%t mixes=%t loses=%t",
		h.table, h.deletes, h.restocks, h.resells, h.inflates, h.forgets, h.mixes, h.loses)
}

const (
	firstUnits  = 4
	maxVersions = 4
)

// version is what the shop, Redis and the registry hold about one version. The fields are small to keep states cheap.
type version struct {
	unpaid, paid        int8 // active orders
	holding, returned   int8 // cancelled orders, by whether Redis still reserves their unit
	deleted             int8 // orders that are gone, and whose unit Redis still reserves
	stranded            int8 // orders that were cancelled after the roll, less the units that the daemon has carried
	total, sold         int8 // its row
	units, kept, booked int8

	withheld, followed, withdrawn, delivered, repaidInRow, repaidFromRow int8
	layout                                                               int8 // in layouts
}

var layouts = []ledger.Layout{ledger.UnknownLayout, ledger.SharedLayout, ledger.SeparateLayout, ledger.ReferenceLayout}

func (v *version) active() int8 { return v.unpaid + v.paid }

// past notes events that the facts may not show.
type past uint16

const (
	deletedOrder past = 1 << iota
	archivedOrder
	paidFromWithdrawal // an operator has withdrawn a unit for a late payment
	inflatedTotal
	paidBeforeFollowing // an order was paid late while a delivery was not recorded
	guessedLayout
	warnedOfRepaid     // a roll has said that it leaves repaid units out
	restoredTwice      // an approval, --follow or a roll has offered units as withdrawn twice, with a warning
	movedAhead         // a shop that inflates totals has moved units between its rows before they were carried
	lostUnit           // a unit was sold offline or written off
	overreached        // the daemon has offered a unit that no operator had put on sale
	carriedUncancelled // the daemon has carried a unit that no cancellation had left behind
)

// shop is one state of the model.
type shop struct {
	habits
	versions [maxVersions]version
	last     int8

	shelf   int8 // the truth; below zero, the shop has oversold
	owned   int8 // all units that the shop has ever had for this sale, less withdrawn ones
	counted int8 // what our records show for that: units that move between versions count once

	past past
}

func newShop(h habits) shop {
	s := shop{habits: h, shelf: firstUnits, owned: firstUnits, counted: firstUnits}
	s.versions[0] = version{units: firstUnits, total: firstUnits}
	return s
}

func (s *shop) onSale() *version { return &s.versions[s.last] }

// row returns the version that holds the row on which version i draws, or nil if that was dropped.
func (s *shop) row(i int8) *version {
	switch {
	case s.table.oneRow():
		return &s.versions[0]
	case s.table == oldRowDropped && i < s.last:
		return nil
	default:
		return &s.versions[i]
	}
}

// available is what buyers can get. Below zero, orders or withdrawals wait for a unit.
func (s *shop) available() int8 {
	v := s.onSale()
	return v.units - v.active() - v.holding - v.deleted
}

func (s *shop) sell() bool {
	r := s.row(s.last)
	if s.available() <= 0 || r.sold >= r.total {
		return false
	}
	s.onSale().unpaid++
	r.sold++
	s.shelf--
	return true
}

// undo cancels or deletes an unpaid order.
func (s *shop) undo(i int8) bool { return s.dropOrder(i, s.deletes) }

func (s *shop) deleteInstead(i int8) bool { return s.mixes && s.dropOrder(i, true) }

func (s *shop) dropOrder(i int8, deletes bool) bool {
	v := &s.versions[i]
	if v.unpaid == 0 {
		return false
	}
	v.unpaid--
	if deletes {
		v.deleted++
		s.past |= deletedOrder
	} else {
		v.holding++
		if i < s.last && s.table == referenceStock {
			v.stranded++
		}
	}
	if !s.restocks {
		return true
	}
	s.shelf++
	if r := s.row(i); r != nil {
		r.sold--
	} else {
		s.row(s.last).total++
	}
	return true
}

func (s *shop) archive(i int8) bool {
	v := &s.versions[i]
	if v.unpaid == 0 || s.inflates || s.forgets {
		return false
	}
	v.unpaid--
	v.deleted++
	s.past |= archivedOrder
	return true
}

func (s *shop) payLate(i int8) bool {
	v := &s.versions[i]
	if v.holding+v.returned == 0 || s.restocks && !s.deduct(i) {
		return false
	}
	if s.owned > s.counted {
		s.past |= paidBeforeFollowing
	}
	if v.holding > 0 {
		v.holding--
	} else {
		v.returned--
	}
	v.paid++
	return true
}

// deduct finds a unit for a late payment. If the version's own row has none, the newest row gives it one.
func (s *shop) deduct(i int8) bool {
	r, newest := s.row(i), s.row(s.last)
	switch {
	case r != nil && r.sold < r.total:
	case s.inflates && r != newest:
		r.total++
		s.past |= inflatedTotal
	case newest.sold >= newest.total:
		return false
	default:
		newest.total--
		if r != nil {
			r.total++
		}
	}
	if r != nil {
		r.sold++
	}
	s.shelf--
	return true
}

// withdrawAndPay is a late payment for which an operator first withdraws a unit, and gives it to the old version's full row.
func (s *shop) withdrawAndPay(i int8) bool {
	r := s.row(i)
	if s.table > rowPerVersion || i == s.last || r.sold < r.total || !s.restocks || !s.withdraw() {
		return false
	}
	s.past |= paidFromWithdrawal
	r.total++
	s.shelf++
	s.owned++
	return s.payLate(i)
}

// deliver raises the shop's total. Without a view, the operator must also add the unit.
func (s *shop) deliver() bool {
	s.row(s.last).total++
	s.shelf++
	s.owned++
	if s.table == noView {
		s.onSale().units++
		s.counted++
	}
	return true
}

func (s *shop) withdraw() bool {
	v, r := s.onSale(), s.row(s.last)
	if s.available() <= 0 || r.sold >= r.total {
		return false
	}
	v.units--
	v.withdrawn++
	r.total--
	s.shelf--
	s.owned--
	s.counted--
	return true
}

func (s *shop) sellOffline() bool { return s.lose(0, 1) }

func (s *shop) writeOff() bool { return s.lose(-1, 0) }

// lose takes a unit off the shelf and changes the row for it. Redis follows, as with `stock.follow: down`.
func (s *shop) lose(total, sold int8) bool {
	r := s.row(s.last)
	if !s.loses || s.available() <= 0 || r.sold >= r.total {
		return false
	}
	r.total, r.sold = r.total+total, r.sold+sold
	s.shelf--
	s.past |= lostUnit
	s.apply(s.plan(ledger.Permission{Book: true, Lower: true}))
	return true
}

func (s *shop) roll() bool {
	if s.last == maxVersions-1 {
		return false
	}
	sale, old, r := s.sale(), s.onSale(), s.row(s.last)
	next := version{total: max(r.total-r.sold, 0)}
	if s.table == referenceStock {
		kept, moved := sale.Row.Split(int64(old.units+old.withheld), sale.Chain.RepaidInRow())
		old.kept, next.units, next.total = int8(kept), int8(moved), int8(moved)
		if next.units < r.total-r.sold {
			s.past |= warnedOfRepaid
		}
		if int64(old.repaidInRow) > sale.Chain.RepaidInRow() {
			s.past |= restoredTwice
		}
		s.counted += max(old.kept+next.units-old.units-old.withheld, 0)
	} else {
		available := int64(max(s.available(), 0))
		next.units = int8(ledger.Ending{Version: sale.Version, Available: available, Unheld: available, Registered: int64(old.units + old.withheld)}.Unsold())
		old.kept = old.units + old.withheld - next.units
	}
	readings := ledger.RollReadings{Closed: s.shownUpTo(s.last)}
	if s.table.oneRow() {
		next.total = 0
	} else {
		r.total = r.sold
	}
	s.last++
	*s.onSale() = next
	readings.Old, readings.New = s.shownUpTo(s.last-1), s.shown(s.last)
	if s.table == oneRowUnderFirst { // the roll does not open a version without a row
		readings.New = readings.Old
	}
	layout := readings.Layout()
	if s.table == referenceStock {
		layout = ledger.ReferenceLayout
	}
	old.layout = int8(slices.Index(layouts, layout))
	return true
}

// shown returns the row that the stock view shows under version i, or nil.
func (s *shop) shown(i int8) *ledger.Row {
	r := s.row(i)
	if r == nil || s.table == noView || s.table == oneRowUnderFirst && i > 0 || s.table == oneRowUnderNewest && i < s.last {
		return nil
	}
	return &ledger.Row{Total: int64(r.total), Sold: int64(r.sold)}
}

func (s *shop) shownUpTo(i int8) *ledger.Row {
	if s.table == oneRowUnderFirst {
		return s.shown(0)
	}
	return s.shown(i)
}

// chain is all that the ledger can read.
func (s *shop) chain() ledger.Chain {
	chain := make(ledger.Chain, s.last+1)
	for i := range s.last + 1 {
		v := &s.versions[i]
		chain[i] = ledger.Version{
			Number: int64(i) + 1, Units: int64(v.units), Withheld: int64(v.withheld), Followed: int64(v.followed),
			Withdrawn: int64(v.withdrawn), Delivered: int64(v.delivered), RepaidInRow: int64(v.repaidInRow), RepaidFromRow: int64(v.repaidFromRow),
			Active: int64(v.active()), Cancelled: int64(v.holding + v.returned), Row: s.shown(i),
		}
		if i < s.last {
			chain[i].Successor, chain[i].Kept, chain[i].Layout = int64(i)+2, int64(v.kept), layouts[v.layout]
		}
	}
	return chain
}

func (s *shop) sale() ledger.Sale {
	v, chain := s.onSale(), s.chain()
	return ledger.Sale{Version: chain.Shares().Last(), Chain: chain, Booked: int64(v.booked), Idle: int64(v.deleted), Holding: int64(v.holding)}
}

func (s *shop) plan(may ledger.Permission) ledger.Plan { return s.sale().Plan(s.resells, may) }

// apply makes a plan's moves in Redis and the registry.
func (s *shop) apply(p ledger.Plan) {
	v := s.onSale()
	for _, m := range p.Carries {
		s.versions[m.Version-1].kept -= int8(m.Units)
	}
	for _, m := range p.Repayments {
		s.versions[m.Version-1].kept += int8(m.Units)
	}
	delivered := max(int8(p.Followed)-v.followed, 0)
	v.units += int8(p.Units())
	v.booked = int8(p.Difference)
	v.withheld -= int8(p.Withheld)
	v.followed -= int8(p.Followed) - delivered
	v.delivered += delivered
	v.repaidInRow += int8(p.Repaid() - p.RepaidFromRow)
	v.repaidFromRow += int8(p.RepaidFromRow)
	s.counted += delivered
	if p.Twice > 0 && p.Followed > 0 {
		s.past |= restoredTwice
	}
}

// moveTotal moves units from the row of a rolled version to the newest one, unless the old row lacks them.
func (s *shop) moveTotal(from int64, units int8) bool {
	r := s.row(int8(from - 1))
	if r == nil || s.table.oneRow() || r.total-r.sold < units {
		return false
	}
	if s.forgets {
		s.past |= inflatedTotal
	} else {
		r.total -= units
	}
	s.row(s.last).total += units
	return true
}

// restockedOnSale counts the units on the shelf that undone orders of the last version still reserve.
func (s *shop) restockedOnSale() int8 {
	if v := s.onSale(); s.restocks {
		return v.holding + v.deleted
	}
	return 0
}

func (s *shop) carry(from int64, units int8) {
	s.versions[from-1].kept -= units
	s.onSale().units += units
}

// runDaemon does all that needs no operator.
func (s *shop) runDaemon() {
	for before := (shop{}); before != *s; {
		before = *s
		sale := s.sale()
		if s.table != noView && sale.Chain.Layout() == ledger.UnknownLayout {
			s.past |= guessedLayout
		}
		p := sale.Plan(s.resells, ledger.Permission{Book: true})
		if p.Followed > 0 || p.Carried() > 0 || p.Withheld > int64(s.onSale().withheld) {
			s.past |= overreached
		}
		s.apply(p)
		if !s.resells {
			continue
		}
		if v := s.onSale(); p.Lacks() == 0 {
			v.holding, v.returned = 0, v.returned+v.holding
		}
		if s.table == referenceStock {
			s.carryAutomatically()
		}
	}
}

func (s *shop) carryAutomatically() {
	for _, c := range s.chain().Carries() {
		v, units := &s.versions[c.Version-1], int8(c.Automatic)
		if units == 0 || !s.moveTotal(c.Version, units) {
			continue
		}
		s.carry(c.Version, units)
		if units > v.stranded {
			s.past |= carriedUncancelled
		}
		v.stranded = max(v.stranded-units, 0)
	}
}

// The operator's commands. Each reports whether it was advised and has changed something. The operator obeys, and
// knows only whether the shop restocks. The shelf is counted only where the advice asks for that.

// moveAsAdvised is the first step that `status` names for a shop's own table.
func (s *shop) moveAsAdvised() bool {
	for _, c := range s.chain().Carries() {
		if s.table == rowPerVersion && !s.forgets && c.InOldRow() > 0 && s.moveTotal(c.Version, int8(c.InOldRow())) {
			if s.inflates {
				s.past |= movedAhead
			}
			return true
		}
	}
	return false
}

// carryAsAdvised takes all steps that `status` names, up to `scope supply --from-version`.
func (s *shop) carryAsAdvised() bool {
	for _, c := range s.chain().Carries() {
		units := c.Arrived
		if c.InOldRow() > 0 && (s.table == noView && s.restocks || s.moveTotal(c.Version, int8(c.InOldRow()))) {
			units += c.InOldRow()
		}
		if s.restocks && (!s.loses || int64(s.inStock()) >= units+c.Unseen) { // a write-off may have taken them
			s.row(s.last).total += int8(c.Unseen)
			units += c.Unseen
		}
		if units > 0 {
			s.carry(c.Version, int8(units))
			return true
		}
	}
	return false
}

// inStock counts the units on the shelf that Redis neither offers nor reserves, and that no rolled version's row has free.
func (s *shop) inStock() int8 {
	units := s.shelf - s.available() - s.restockedOnSale()
	for i := range s.last {
		if r := s.row(i); r != nil && !s.table.oneRow() {
			units -= r.total - r.sold
		}
	}
	return units
}

// addDoubtful is `scope supply --add` for the units that --follow leaves off sale, if they are in stock.
func (s *shop) addDoubtful() bool {
	p := s.plan(everything)
	units := int8(p.Doubtful)
	if units == 0 || p.Moves() || s.inStock() < units {
		return false
	}
	if s.table == referenceStock {
		s.onSale().total -= units
	}
	s.add(units)
	return true
}

// add is `scope supply --add`, which raises only the total of shop.stock itself.
func (s *shop) add(units int8) {
	s.apply(s.sale().Plan(true, ledger.Permission{Adding: int64(units)}).OnlyRepayments())
	if s.table == referenceStock {
		s.onSale().total += units
	}
	s.onSale().units += units
	s.counted += units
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

// tasks lists what a reconciliation would open.
func (s *shop) tasks() (kinds []string) {
	sale := s.sale()
	p := sale.Plan(s.resells, ledger.Permission{})
	if p.TooMany > 0 {
		kinds = append(kinds, "offers_too_many")
	}
	if p.TooFew > 0 {
		kinds = append(kinds, "offers_too_few")
	}
	if sale.Chain.Room() < 0 {
		kinds = append(kinds, "oversold")
	}
	if sale.Row == nil && s.table != noView {
		kinds = append(kinds, "no_stock_row")
	}
	if s.onSale().deleted > 0 {
		kinds = append(kinds, "order_missing")
	}
	for i, v := range sale.Chain.Shares() {
		least, most := sale.Chain.SoldRange(v, int64(s.versions[i].booked))
		if v.Row != nil && (v.Row.Sold < least || v.Row.Sold > v.Row.Total || v.Row.Sold > most && v.Successor == 0) {
			return append(kinds, "sold_mismatch")
		}
	}
	return kinds
}
