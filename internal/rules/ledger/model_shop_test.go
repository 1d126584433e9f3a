package ledger_test

import (
	"fmt"
	"slices"

	"github.com/seckill/reconciler/internal/rules/ledger"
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

	overdraws bool // a late payment raises the old row's counter beyond its total
	ignores   bool // its counter ignores late payments
	copies    bool // the new row gets only the units that Redis had available at the roll

	showsFree bool // the stock view has only the free units
	regular   bool // regular orders draw on the same row
	ships     bool // shipping lowers both numbers of the row
	stored    int8 // the goods beyond the first round's quota
}

func (h habits) String() string {
	var names []string
	for name, has := range map[string]bool{
		"deletes": h.deletes, "restocks": h.restocks, "resells": h.resells, "inflates": h.inflates, "forgets": h.forgets,
		"mixes": h.mixes, "loses": h.loses, "overdraws": h.overdraws, "ignores": h.ignores, "copies": h.copies,
		"shows free": h.showsFree, "regular orders": h.regular, "ships": h.ships, fmt.Sprint("stores ", h.stored): h.stored > 0,
	} {
		if has {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return fmt.Sprint(h.table, names)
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
	soldOffline         int8
	total, sold         int8 // its row
	units, kept, booked int8

	writtenOff int8

	withheld, followed, gave, leftOut, repaidInRow int8
	layout                                         int8 // in layouts
}

var layouts = []ledger.Layout{ledger.UnknownLayout, ledger.SharedLayout, ledger.SeparateLayout, ledger.ReferenceLayout}

func (v *version) active() int8 { return v.unpaid + v.paid }

func (v *version) give(units int8) {
	v.kept -= units
	v.gave += units
}

// past notes events that the facts may not show.
type past uint16

const (
	deletedOrder past = 1 << iota
	archivedOrder
	paidFromWithdrawal // an operator has withdrawn a unit for a late payment
	inflatedTotal
	paidBeforeFollowing // an order was paid late while a delivery was not recorded
	guessedLayout
	unrevealed     // a total was inflated for a payment whose version still kept a unit, so that nothing is repaid
	falseView      // the rows have shown more free units than the shelf had
	hiddenPayment  // an order was undone before the daemon had seen a late payment of its version
	warnedOfTotals // step 3 of a roll has said that the totals have lost units
	lostUnit       // a unit was sold offline or written off
	writtenOff
	overreached        // the daemon has offered a unit that no operator had put on sale
	carriedUncancelled // the daemon has carried a unit that no cancellation had left behind
)

// shop is one state of the model.
type shop struct {
	habits
	versions [maxVersions]version
	last     int8
	earlier  earlierRounds

	shelf   int8 // the truth; below zero, the shop has oversold
	owned   int8 // all units that the shop has ever had for this sale, less withdrawn ones
	counted int8 // what our records show for that: units that move between versions count once

	namedByRolls int8 // doubtful units that rolls of shop.stock have named and left out, and that no operator has added

	past      past
	remembers bool // a shop that forgets has begun to lower its old totals

	mayHoldShipped bool // the daemon has seen orders turn inactive that may be shipped
}

func newShop(h habits) shop {
	s := shop{habits: h, shelf: firstUnits + h.stored, owned: firstUnits + h.stored, counted: firstUnits}
	s.versions[0] = version{units: firstUnits, total: s.shelf}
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
	if i < s.last && v.active() > v.kept {
		s.past |= hiddenPayment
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
	if s.inflates && i < s.last && v.sold >= v.total && v.active() < v.kept {
		s.past |= unrevealed
	}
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
	case s.shelf <= 0 && (s.ignores || s.overdraws):
		return false
	case s.ignores:
		r = nil
	case r != nil && r.sold < r.total, s.overdraws && r != newest:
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
	if s.table > rowPerVersion || s.ignores || i == s.last || r.sold < r.total || !s.restocks || !s.withdraw() {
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
		s.add(1)
	}
	return true
}

// raiseOverdrawn raises the totals of overdrawn old rows, and lowers no other.
func (s *shop) raiseOverdrawn() (raised bool) {
	for i := range s.last {
		if v := &s.versions[i]; s.inflates && v.sold > v.total {
			v.total = v.sold
			s.past |= inflatedTotal
			raised = true
		}
	}
	return raised
}

func (s *shop) withdraw() bool {
	v, r := s.onSale(), s.row(s.last)
	if s.available() <= 0 || r.sold >= r.total || s.shelf <= 0 {
		return false
	}
	v.units--
	r.total--
	s.shelf--
	s.owned--
	s.counted--
	return true
}

func (s *shop) sellOffline() bool {
	s.onSale().soldOffline++
	return s.lose(0, 1)
}

func (s *shop) writeOff() bool {
	s.past |= writtenOff
	return s.lose(-1, 0)
}

// lose takes a unit off the shelf and changes the row for it. Redis follows, as with `stock.follow: down`.
func (s *shop) lose(total, sold int8) bool {
	r := s.row(s.last)
	if !s.loses || s.shelf <= 0 || s.available() <= 0 || r.sold >= r.total {
		return false
	}
	r.total, r.sold = r.total+total, r.sold+sold
	s.shelf--
	s.past |= lostUnit
	s.apply(s.plan(ledger.Permission{Book: true, Lower: true}))
	return true
}

func (s *shop) roll() bool {
	if s.last == maxVersions-1 || (s.table != noView && s.sale().Row != nil && s.sale().Row.Sold < int64(s.onSale().active())) { // sold_mismatch refuses it
		return false
	}
	if s.table == referenceStock {
		s.apply(s.sale().Plan(true, ledger.Permission{}).OnlyRepayments())
	}

	sale, old, r := s.sale(), s.onSale(), s.row(s.last)
	next := version{total: max(r.total-r.sold, 0)}
	if s.table == referenceStock {
		split := sale.Chain.Split(*sale.Row, int64(old.units+old.withheld))
		old.kept = int8(split.Kept)
		next = version{units: int8(split.OnSale), total: int8(split.Total), repaidInRow: int8(split.RepaidInRow)}
		old.leftOut = int8(split.Doubtful)
		s.namedByRolls += int8(split.Doubtful)
		s.counted += max(old.kept+next.units-old.units-old.withheld, 0)
	} else {
		available := int64(max(s.available(), 0))
		next.units = int8(ledger.Ending{Version: sale.Version, Available: available, Unheld: available, Registered: int64(old.units + old.withheld)}.Unsold())
		old.kept = old.units + old.withheld - next.units
		if sale.Row != nil && !s.showsFree && !sale.Chain.InheritsRow() { // the registered total still has the units that were followed for offline sales
			surplus := max(int8(sale.Row.Total)-old.units-old.withheld, 0)
			old.kept += min(surplus, old.followed, int8(sale.Row.Sold)-old.active())
		}
		if s.copies {
			next.total = min(next.total, next.units)
		}
	}
	readings := ledger.RollReadings{Closed: s.shownUpTo(s.last), FollowsRegistry: s.earlier.rounds > 0}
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
	} else {
		old.leftOut = int8(max(-readings.TotalsChange(), 0))
		if old.leftOut > 0 {
			s.past |= warnedOfTotals
		}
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
	if s.showsFree {
		return ledger.FreeRow(int64(r.total - r.sold))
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
			WrittenOff: int64(v.writtenOff), Gave: int64(v.gave), LeftOut: int64(v.leftOut), RepaidInRow: int64(v.repaidInRow),
			Active: int64(v.active()), Cancelled: int64(v.holding + v.returned), Row: s.shown(i),
		}
		if i < s.last {
			chain[i].Successor, chain[i].Kept, chain[i].Layout = int64(i)+2, int64(v.kept), layouts[v.layout]
		}
	}

	chain[0].RowServedEarlier = s.earlier.rounds > 0

	return chain.With(evidenceIn(chain))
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
		s.versions[m.Version-1].give(int8(m.Units))
	}
	for _, m := range p.Repayments {
		s.versions[m.Version-1].give(-int8(m.Units))
	}
	delivered := max(int8(p.Followed)-v.followed, 0)
	v.units += int8(p.Units())
	v.booked = int8(p.Difference)
	v.withheld -= int8(p.Withheld)
	v.followed -= int8(p.Followed) - delivered
	v.writtenOff = min(v.writtenOff-int8(p.WrittenOff), v.followed)
	v.repaidInRow += int8(p.Repaid() - p.RepaidFromRow)
	s.counted += delivered
}

// moveTotal moves units from the row of a rolled version to the newest one, unless the old row lacks them.
func (s *shop) moveTotal(from int64, units int8) bool {
	r := s.row(int8(from - 1))
	if r == nil || s.table.oneRow() || r.total-r.sold < units {
		return false
	}
	if s.forgets && !s.remembers {
		s.past |= inflatedTotal
	} else {
		r.total -= units
	}
	s.row(s.last).total += units
	return true
}

func (s *shop) carry(from int64, units int8) {
	s.versions[from-1].give(units)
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
		if p.Followed > int64(s.onSale().writtenOff) || p.Carried() > 0 || p.Withheld > int64(s.onSale().withheld) {
			s.past |= overreached
		}
		s.apply(p)
		if !s.resells {
			continue
		}
		if p.Lacks() == p.TooMany {
			s.returnCancelled()
		}
		if s.table == referenceStock {
			s.carryAutomatically()
		}
	}
}

// returnCancelled returns the units of cancelled orders, and first writes off those that the shop lacks.
func (s *shop) returnCancelled() {
	v := s.onSale()
	if p := s.plan(ledger.Permission{Returning: int64(v.holding)}); p.WrittenOff < 0 {
		if s.mayHoldShipped || !s.sale().LacksOnlyAFew() {
			return
		}
		s.apply(p)
	}

	v.returned += v.holding
	v.holding = 0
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

// tasks lists what a reconciliation would open.
func (s *shop) tasks() (kinds []string) {
	sale := s.sale()
	p := sale.Plan(s.resells, ledger.Permission{Returning: sale.Holding})
	if p.TooMany > 0 {
		kinds = append(kinds, "offers_too_many")
	}
	if p.TooFew > 0 {
		kinds = append(kinds, "offers_too_few")
	}
	if sale.Chain.Room() < 0 && !sale.Chain.CoversExcess() {
		kinds = append(kinds, "oversold")
	}
	if sale.Row == nil && s.table != noView {
		kinds = append(kinds, "no_stock_row")
	}
	if s.onSale().deleted > 0 {
		kinds = append(kinds, "order_missing")
	}
	if s.showsFree {
		return kinds
	}

	for i, v := range sale.Chain.Shares() {
		least, most := sale.Chain.SoldRange(v, int64(s.versions[i].booked))
		if v.Row != nil && (v.Row.Sold < least || v.Row.Sold > v.Row.Total || v.Row.Sold > most && v.Successor == 0) {
			return append(kinds, "sold_mismatch")
		}
	}
	return kinds
}

// phantoms is how many more units the rows show as free than a count of the shelf finds.
func (s *shop) phantoms() int8 {
	if s.table.oneRow() {
		var orders int8
		for _, v := range s.versions {
			orders += v.active()
		}
		return s.row(0).total - max(s.row(0).sold, orders) - s.shelf
	}

	var free int8
	for i := range s.last + 1 {
		if r := s.row(i); r != nil {
			free += r.total - max(r.sold, r.active())
		}
	}
	return free - s.shelf
}
