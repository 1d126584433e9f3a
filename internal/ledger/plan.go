package ledger

// Sale is a version as Redis offers it.
type Sale struct {
	Version       // with its row, or its share of one
	Chain   Chain // with the versions that rolls have joined to it

	Booked  int64 // the recorded difference between the shop's counter and the orders
	Idle    int64 // units that are unsold in closed buckets, or reserved for nobody
	Holding int64 // units that cancelled orders keep in the other buckets
	Moved   int64 // units of orders that staff have moved away, less the orders that they have moved here
	// Unsteady means that Idle may be too high.
	Unsteady bool
}

// Permission says which moves a [Plan] may contain. Anybody may repay, withhold units for the booked difference, and put
// those back.
type Permission struct {
	Book  bool // book the difference as it is now
	Lower bool // take out all units that the shop lacks
	Raise bool // offer units again that were taken out to follow the shop, or were withdrawn twice
	Grant bool // also offer the other units that the version's row has free

	Adding int64 // stock that an operator is about to add, which pays the debts of rolled versions first
}

// Plan is the moves that make a version offer what the shop has for it, as far as they are permitted. Each unit is in at most
// one move, so the moves can be made in any order.
type Plan struct {
	Carries    []Move // the [Carry].Arrived units. The others need a change in the shop's table
	Repayments []Move // to rolled versions, whose late payments need them
	// Withheld and Followed are added to Redis, by the kind of their journal rows. Below zero, they are taken out.
	Withheld, Followed int64

	Difference    int64 // the booked difference afterwards
	RepaidFromRow int64 // repaid units, of this plan or earlier ones, that turn out to have left the shop's rows

	TooMany   int64 // units that Redis goes on offering although the shop lacks them
	TooFew    int64 // units that were taken out, are free in the shop again, and stay off sale
	Twice     int64 // units of TooFew or Followed that were repaid although an operator had withdrawn as many
	Doubtful  int64 // free units of the row that stay off sale, because late payments may have used them
	InOldRows int64 // free units of rolled versions' rows that stay off sale, because they may have been carried already
}

// Carried is the sum of the plan's carries.
func (p Plan) Carried() int64 { return Sum(p.Carries) }

// Repaid is the sum of the plan's repayments.
func (p Plan) Repaid() int64 { return Sum(p.Repayments) }

// Units is by how much the version changes.
func (p Plan) Units() int64 { return p.Carried() + p.Withheld + p.Followed - p.Repaid() }

// Moves reports whether the plan moves any unit. Its moves may add up to zero.
func (p Plan) Moves() bool { return p.Carried()+p.Repaid() > 0 || p.Withheld != 0 || p.Followed != 0 }

// OnlyRepayments returns the plan without its other moves.
func (p Plan) OnlyRepayments() Plan {
	return Plan{Repayments: p.Repayments, Difference: p.Difference, RepaidFromRow: p.RepaidFromRow}
}

// Unoffered is the units that the plan puts on sale, beyond the repayments of another plan for the same facts.
func (p Plan) Unoffered(unasked Plan) int64 {
	return p.Carried() + p.Followed - (p.Repaid() - unasked.Repaid())
}

// Lacks is how many units Redis must give up, with or without permission.
func (p Plan) Lacks() int64 { return p.TooMany + max(-p.Units(), 0) }

// MayCorrectAutomatically reports whether the daemon books a difference by itself: one that shrinks, or a counter that is at
// most 5 units or 1 % of the total above the orders.
func MayCorrectAutomatically(difference, corrections, total int64) bool {
	return difference >= min(corrections, 0) && difference <= max(corrections, 5, total/100)
}

// Plan decides what must change. resells says that the units of cancelled orders are sold again.
func (s Sale) Plan(resells bool, may Permission) Plan {
	p := planner{Sale: s, resells: resells, may: may, plan: Plan{Difference: s.Booked}}
	if s.Successor == 0 && len(s.Chain) > 0 {
		p.books = s.Chain.books()
		p.books.idle = s.Idle
		p.plan.InOldRows = p.books.inOldRows()
		p.confirmAdded()
		p.repayDebts()
	}
	if s.Row != nil {
		p.follow()
	}
	return p.plan
}

// planner applies each move to its copy of the facts, so that the next move cannot count the same unit.
type planner struct {
	Sale
	books   books // empty for a rolled version
	resells bool
	may     Permission
	plan    Plan
}

// confirmAdded books the repaid units that the row no longer shows once an operator has added stock. Otherwise they would
// make every later delivery doubtful.
func (p *planner) confirmAdded() {
	if p.may.Adding == 0 || p.Row == nil || len(p.books.versions) < 2 {
		return
	}
	last, left := len(p.books.versions)-1, p.surplus()
	if p.books.versions[last-1].Layout != ReferenceLayout { // the shop's own total has the added units already
		left -= p.may.Adding
	}
	units := min(max(p.books.repaidInRow()-max(left, 0), 0), p.may.Adding)
	p.books.versions[last].RepaidInRow -= units
	p.plan.RepaidFromRow += units
}

// repayDebts takes back what the room lacks, and what the shop has moved to the rows of rolled versions. Idle units cover no
// debt, since their orders may be archived.
func (p *planner) repayDebts() {
	offered := p.offered(p.resells)
	var movedBack int64
	if p.Row != nil {
		movedBack = max(p.books.repaidInRow()-p.surplus(), 0)
	}
	lacking := offered - p.books.certainRoom()
	units := max(lacking, min(max(lacking+p.Idle, movedBack), p.books.paidLate()))
	p.repay(min(units, offered+p.may.Adding), movedBack)
}

// repay gives up to so many units to the rolled versions that lack them. fromRow of them have left the version's row.
func (p *planner) repay(units, fromRow int64) (repaid int64) {
	moves := p.books.divide(units, Version.debt)
	for _, m := range moves {
		p.books.versions.Find(m.Version).Kept += m.Units
	}
	repaid = Sum(moves)
	fromRow = min(fromRow, repaid)
	last := &p.books.versions[len(p.books.versions)-1]
	last.Units, last.RepaidInRow = last.Units-repaid, last.RepaidInRow+repaid-fromRow
	p.Units -= repaid
	p.plan.Repayments = append(p.plan.Repayments, moves...)
	p.plan.RepaidFromRow += fromRow
	return repaid
}

func (p *planner) follow() {
	if p.resells && p.may.Book {
		p.plan.Difference = p.difference()
	}
	returning := p.resells && p.plan.Difference == p.difference()
	// Withheld is below zero where an earlier release has put back more than it had taken out.
	if lacking := min(max(-p.gap(returning), -p.Withheld), max(p.offered(returning), 0)); lacking > 0 {
		p.lower(lacking, returning)
	} else if p.plan.Repaid() == 0 || p.may.Grant {
		p.raise()
	}
}

func (p *planner) lower(lacking int64, returning bool) {
	var explained, withheld, followed int64
	if p.resells {
		explained = max(p.difference(), 0) + max(-p.Moved, 0)
	}
	if returning || p.may.Lower {
		withheld = min(lacking, max(explained-p.Withheld, 0))
	}
	if p.may.Lower {
		followed = lacking - withheld
	}
	p.plan.Withheld, p.plan.Followed, p.plan.TooMany = -withheld, -followed, lacking-withheld-followed
}

// raise divides the row's free units that Redis does not offer. They are, in this order, units of rolled versions, withheld
// ones, followed ones, those that late payments may have used, and deliveries.
func (p *planner) raise() {
	gap := max(p.gap(p.resells), 0)
	arrived := p.carry(gap)
	free := gap - arrived
	if len(p.books.versions) > 1 { // units that cover a late payment stay off sale
		free = max(min(gap, p.books.certainRoom()-p.offered(p.resells))-arrived, 0)
	}
	withheld := min(free, max(p.Withheld, 0))
	followed := min(free-withheld, p.Followed)
	if p.mayPutBack() {
		p.plan.Withheld = withheld
	}
	rest := max(p.surplus()-arrived-withheld-followed, 0)
	setAside := p.books.withdrawnForPayments()
	p.plan.Doubtful = min(rest, p.books.paidLateInRow()-setAside)
	rest -= p.plan.Doubtful
	twice := min(rest, setAside, p.books.repaidInRow())
	switch {
	case p.may.Grant:
		p.offer(followed, rest, twice, setAside)
	case p.may.Raise:
		p.offer(followed, twice, twice, setAside)
	case p.resells:
		p.plan.TooFew, p.plan.Twice = followed+twice, twice
	default: // no job puts the withheld ones back
		p.plan.TooFew, p.plan.Twice = followed+twice+withheld, twice
	}
}

// carry returns how many of the units are those of rolled versions. Only an operator's command carries them.
func (p *planner) carry(units int64) (arrived int64) {
	for _, c := range p.books.carries() {
		part := min(c.Arrived, units-arrived)
		if arrived += part; part > 0 && p.may.Grant {
			p.plan.Carries = append(p.plan.Carries, Move{c.Version, part})
		}
	}
	return arrived
}

// offer puts followed units back on sale, and more beyond them, of which some were withdrawn twice. With more, it also follows
// the row for the units that rolled versions still lack, and repays them at once. Otherwise the next plan would repay them
// with the units that this one puts on sale.
func (p *planner) offer(followed, more, twice, setAside int64) {
	p.plan.Followed, p.plan.Twice = followed+more, twice
	p.plan.RepaidFromRow += twice
	if more == 0 || p.books.paidLate() == 0 {
		return
	}
	low, _, _ := p.books.bounds()
	uncovered := p.offered(p.resells) + p.Idle - (low - p.books.versions.Active())
	p.plan.Followed += p.repay(min(uncovered, p.books.paidLate()), setAside-twice)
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
func (p *planner) surplus() int64 {
	return min(p.gap(p.resells), p.Row.Total-p.books.notRestocked()-p.Units+p.Moved)
}
