package ledger

// Plan decides what must change. resells says that the units of cancelled orders are sold again.
func (s Sale) Plan(resells bool, may Permission) Plan {
	p := planner{Sale: s, resells: resells, may: may, plan: Plan{Difference: s.Booked}}

	if s.Successor == 0 && len(s.Chain) > 0 {
		p.books = s.Chain.books()
		p.books.idle = s.Idle
		p.confirmAdded()
		movedBack := p.movedBack()
		changeTotal(&p.Version, -p.books.overdraft())
		p.repayDebts(movedBack)
	}

	if s.Row != nil {
		p.follow()
	}
	return p.plan
}

// plan is the last version's plan without a reading of Redis, as if it offered every unit that has no order.
func (c Chain) plan(may Permission) Plan {
	return Sale{Version: c.Shares().Last(), Chain: c}.Plan(false, may)
}

// planner applies each move to its copy of the facts, so that the next move cannot count the same unit.
type planner struct {
	Sale
	books   books // empty for a rolled version
	resells bool
	may     Permission
	plan    Plan
}

// confirmAdded ends the doubt about units that an operator adds. Otherwise they would make every later delivery doubtful.
// With 5 repaid units and a surplus of 5, `--add 5` confirms them all. With a surplus of 10 it confirms none.
func (p *planner) confirmAdded() {
	if p.may.Adding == 0 || p.Row == nil {
		return
	}

	surplusAfter := p.surplusOfTotal()
	if !p.may.RaisesTotal { // the shop's own total has the added units already
		surplusAfter -= p.may.Adding
	}
	stillInRow := max(surplusAfter, 0)
	confirmed := upTo(p.books.repaidInRow()-stillInRow, p.may.Adding)

	p.last().RepaidInRow -= confirmed
	p.plan.RepaidFromRow += confirmed
}

// movedBack is by how much the shop has lowered the version's total, beyond the repayments that are known to have left it.
func (p *planner) movedBack() int64 {
	if p.Row == nil {
		return 0
	}
	return max(p.books.repaidInRow()-p.surplusOfTotal(), 0)
}

// repayDebts takes back what the room lacks. Late payments are also repaid if the row lacks their units, or if only idle
// units cover them, whose orders may be archived. A version that offers 80 units beside a room of 75 repays 5.
func (p *planner) repayDebts(movedBack int64) {
	offered := p.offered(p.resells)
	lacking := offered - p.books.room()

	uncovered := lacking + p.Idle
	if p.Row != nil {
		uncovered = max(uncovered, -p.surplus(), offered-p.books.maxRoom())
	}
	forPayments := min(uncovered, p.books.paidLate())

	due := max(lacking, forPayments)
	p.repay(min(due, offered+p.may.Adding), movedBack)
}

// repay gives up to so many units to the rolled versions that lack them. fromRow of them have left the version's row.
func (p *planner) repay(units, fromRow int64) (repaid int64) {
	moves := p.books.repayments(units)
	repaid = Sum(moves)
	fromRow = min(fromRow, repaid)

	for _, m := range moves {
		debtor := p.books.versions.Find(m.Version)
		debtor.Kept += m.Units
		debtor.Gave -= m.Units
	}
	p.last().Units -= repaid
	p.last().RepaidInRow += repaid - fromRow
	p.Units -= repaid

	p.plan.Repayments = append(p.plan.Repayments, moves...)
	p.plan.RepaidFromRow += fromRow
	return repaid
}

func (p *planner) last() *Version { return &p.books.versions[len(p.books.versions)-1] }

// follow compares the offer with the row, and lowers or raises it.
func (p *planner) follow() {
	if p.resells && p.may.Book {
		p.plan.Difference = p.difference()
	}
	returning := p.resells && p.plan.Difference == p.difference()
	certainGap := p.withoutDoubtful(p.gap(returning))

	// Withheld is below zero where an earlier release has put back more than it had taken out.
	excess := max(-certainGap, -p.Withheld)
	if lacking := upTo(excess, p.offered(returning)); lacking > 0 {
		p.lower(lacking, returning)
		if certainGap < p.gap(returning) {
			p.plan.Doubtful = p.books.doubtInTotal()
		}
	} else if p.plan.Repaid() == 0 || p.may.Grant {
		p.raise()
	}
}

// withoutDoubtful shrinks a gap so that doubtful units cover no sale without an order. If Redis offers 75 units of a row of
// 80/0 and the other 5 are doubtful, 2 such sales leave a gap of 3, which counts as -2.
func (p *planner) withoutDoubtful(gap int64) int64 {
	certain := max(gap-p.books.doubtInTotal(), -p.soldAndStillOffered())
	return min(gap, certain)
}

// lower divides the units that the shop lacks. If its counter is 3 above the orders and its total has fallen by 10, then 3
// are withheld and 10 followed.
func (p *planner) lower(lacking int64, returning bool) {
	var soldWithoutOrder, withheld, followed int64
	if p.resells {
		soldWithoutOrder = max(p.difference(), 0) + max(-p.Moved, 0)
	}
	if returning || p.may.Lower {
		withheld = upTo(soldWithoutOrder-p.Withheld, lacking)
	}
	if p.may.Lower {
		followed = lacking - withheld
	}

	p.plan.Withheld = -withheld
	p.plan.Followed = -followed
	p.plan.TooMany = lacking - withheld - followed
}

// raise divides the row's free units that Redis does not offer. They are, in this order, units of rolled versions, withheld
// ones, followed ones, doubtful ones, and deliveries.
func (p *planner) raise() {
	gap := max(p.gap(p.resells), 0)
	arrived := p.carry(gap)

	free := max(p.withoutDoubtful(gap-arrived), 0)
	if len(p.books.versions) > 1 { // units that cover a late payment stay off sale
		room := p.books.room()
		if p.books.doubt() > 0 {
			room = min(room, p.books.maxRoom())
		}
		free = upTo(free, room-p.offered(p.resells)-arrived)
	}
	withheld := upTo(p.Withheld, free)
	restored := min(free-withheld, p.Followed)
	if p.mayPutBack() {
		p.plan.Withheld = withheld
	}

	rest := max(p.surplus()-arrived-withheld-restored, 0)
	p.plan.Doubtful = min(rest, p.books.doubt())

	switch {
	case p.may.Grant:
		p.plan.Followed = restored
		p.deliver(rest - p.plan.Doubtful)
	case p.may.Raise:
		p.plan.Followed = restored
	case p.resells:
		p.plan.TooFew = restored
	default: // no job puts the withheld ones back
		p.plan.TooFew = restored + withheld
	}
}

// carry returns how many of the units are those of rolled versions. Only an operator's command carries them.
func (p *planner) carry(units int64) (arrived int64) {
	carries, _ := p.books.keptCarries()
	for _, c := range carries {
		part := min(c.Arrived, units-arrived)
		arrived += part
		if part > 0 && p.may.Grant {
			p.plan.Carries = append(p.plan.Carries, Move{c.Version, part})
		}
	}
	return arrived
}

// deliver puts new units on sale. It also follows the row for the units that rolled versions still lack, and repays them
// at once. Otherwise the next plan would repay them with the new units.
func (p *planner) deliver(units int64) {
	p.plan.Followed += units
	if units == 0 || p.books.paidLate() == 0 {
		return
	}

	low, _, _ := p.books.bounds()
	certainRoom := low - p.books.versions.Active()
	uncovered := p.offered(p.resells) + p.Idle + p.plan.Carried() - certainRoom
	repaid := p.repay(min(uncovered, p.books.paidLate()), 0)
	p.plan.Followed += repaid
}

func (p *planner) mayPutBack() bool {
	switch {
	case p.Unsteady:
		return false
	case p.resells:
		// Not together with the booking: a return that was decided under the old difference may be on its way, and would put
		// the same unit on sale.
		return p.difference() == p.Booked
	default:
		return p.may.Raise
	}
}

// difference is the shop's counter minus the orders.
func (s Sale) difference() int64 { return s.Row.Sold - s.orders() }

// offered counts the units of cancelled orders only if they are about to be returned.
func (s Sale) offered(returning bool) int64 {
	units := s.Units - s.orders() - s.Idle - s.Moved
	if !returning {
		units -= s.Holding
	}
	return units
}

// gap is what the shop can still deliver, less what Redis offers.
func (s Sale) gap(returning bool) int64 { return s.free() - s.offered(returning) }

// surplus is the gap without the units that cancelled or missing orders still hold in Redis.
func (p *planner) surplus() int64 { return min(p.gap(p.resells), p.totalBeyondUnits()) }

// surplusOfTotal is the surplus once Redis has followed the sales without an order, which must not pass for a lowered total.
func (p *planner) surplusOfTotal() int64 {
	toFollow := max(p.soldAndStillOffered()-p.Idle, 0)
	return min(p.gap(p.resells)+toFollow, p.totalBeyondUnits())
}

func (p *planner) totalBeyondUnits() int64 {
	return p.Row.Total - p.books.notRestocked() - p.Units + p.Moved
}

// soldAndStillOffered is the sales without an order, less the units that were withdrawn to match the shop.
func (s Sale) soldAndStillOffered() int64 { return s.soldWithoutOrder() - s.Withheld - s.Followed }
