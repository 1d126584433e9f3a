package ledger

// This file plans for the newest version of a chain. It first repays the debts of the rolled versions. Then it takes the steps
// of planner.go, but keeps doubtful units off sale, and counts the unused units of rolled versions as carried, not as delivered.
// The examples use the package comment's second table.

// rollPlanner applies each repayment to its copy of the facts, so that no later step counts the same unit.
type rollPlanner struct {
	planner       // has the newest version, whose total is net of the overdraft
	books   books // has all versions, with the rows as the shop shows them
}

func (p *planner) planAfterRolls() Plan {
	r := rollPlanner{planner: *p, books: p.Chain.books()}
	r.books.idle = p.Idle

	// These two ask what the shop has done to its total, so they come before the overdraft is taken out of it.
	r.confirmAdded()
	lowered := r.loweredTotal()

	changeTotal(&r.Version, -r.books.overdraft())
	r.repay(r.debtDue(), lowered)

	if r.Row != nil {
		r.closeGap()
	}

	return r.plan
}

// plan is the last version's plan without a reading of Redis, as if it offered every unit that has no order.
func (c Chain) plan(may Permission) Plan {
	return Sale{Version: c.Shares().Last(), Chain: c}.Plan(false, may)
}

// confirmAdded ends the doubt about repaid units that an operator has counted, and now adds. Otherwise they would make every
// later delivery doubtful. It confirms those that the surplus can no longer hold after the addition. With 5 repaid units,
// `--add 5` confirms all if it uses up a surplus of 5, and none if a surplus of 5 remains.
func (p *rollPlanner) confirmAdded() {
	if p.may.Adding == 0 || p.Row == nil {
		return
	}

	remaining := p.surplusOfTotal()
	if !p.may.RaisesTotal { // the shop's own total has the added units already
		remaining -= p.may.Adding
	}
	remaining = max(remaining, 0)
	confirmed := upTo(p.books.repaidInRow()-remaining, p.may.Adding)

	p.last().RepaidInRow -= confirmed
	p.plan.RepaidFromRow += confirmed
}

// loweredTotal is how far the total has fallen below what the records expect, which is the units plus those repaid earlier.
// It is 5 if the shop lowers a total of 80 to 75 while Redis still has 80: the surplus is then -5.
func (p *rollPlanner) loweredTotal() int64 {
	if p.Row == nil {
		return 0
	}

	return max(p.books.repaidInRow()-p.surplusOfTotal(), 0)
}

// debtDue is how many units to repay now: at least what the version offers beyond the room, such as 80 - 75 = 5.
//
// The room counts some units that may not exist. Late payments are certain, so they do not rely on those:
//
//   - Idle units may belong to archived orders.
//   - The room adds up all rows, so free units of an old one can hide that the newest has lost units to the payments.
//   - The room counts withheld and followed units if any total shows them: see [books.provenRoom].
func (p *rollPlanner) debtDue() int64 {
	offered := p.offered(p.resells)
	beyondRoom := offered - p.books.room()

	strictest := beyondRoom + p.Idle
	if p.Row != nil {
		beyondRow := -p.surplus()
		beyondProvenRoom := offered - p.books.provenRoom()
		strictest = max(strictest, beyondRow, beyondProvenRoom)
	}
	forLatePayments := min(strictest, p.books.paidLate())

	due := max(beyondRoom, forLatePayments)

	// Sold units cannot be repaid. That part of the debt waits for an addition or a cancellation.
	return min(due, offered+p.may.Adding)
}

// repay gives up to so many units to the rolled versions that have a debt. As far as the shop has lowered its total, they
// count as gone from the version's row. The others may still be in it, and add to the doubt.
func (p *rollPlanner) repay(units, lowered int64) (repaid int64) {
	moves := p.books.repayments(units)
	repaid = Sum(moves)
	leftRow := min(lowered, repaid)

	for _, m := range moves {
		debtor := p.books.versions.Find(m.Version)
		debtor.Kept += m.Units
		debtor.Gave -= m.Units
	}

	p.Units -= repaid // the planner and the books each have a copy of the version
	p.last().Units -= repaid
	p.last().RepaidInRow += repaid - leftRow

	p.plan.Repayments = append(p.plan.Repayments, moves...)
	p.plan.RepaidFromRow += leftRow

	return repaid
}

func (p *rollPlanner) last() *Version { return &p.books.versions[len(p.books.versions)-1] }

// closeGap lowers or raises the offer, like [Sale.Plan]. A plan that repays leaves raising to the next one, which reads the
// facts again, unless an operator has asked for all moves at once.
func (p *rollPlanner) closeGap() {
	p.book()
	gap := p.gap(p.returning())
	certainGap := p.withoutDoubtful(gap)

	switch excess := p.excess(certainGap); {
	case excess > 0:
		p.lower(excess)
		if certainGap < gap { // the operator must learn why the row seems to have enough
			p.plan.Doubtful = p.books.doubtInTotal()
		}
	case p.plan.Repaid() == 0, p.may.Grant:
		p.raise()
	}
}

// withoutDoubtful shrinks a gap so that doubtful units cover no sale without an order. Suppose that Redis offers 75 units of a
// row of 80/0, and the other 5 are doubtful. Two such sales leave a gap of 3, which counts as -2. It falls no lower than
// those sales explain.
func (p *rollPlanner) withoutDoubtful(gap int64) int64 {
	certain := max(gap-p.books.doubtInTotal(), -p.soldAndStillOffered())

	return min(gap, certain)
}

// raise explains a positive gap in the order of the package comment: carried, restored, doubtful, delivered.
func (p *rollPlanner) raise() {
	gap := max(p.gap(p.resells), 0)
	carried := p.carry(gap)
	restorable := p.restore(p.restoreLimit(gap, carried))

	rest := max(p.surplus()-carried-restorable, 0)
	p.plan.Doubtful = min(rest, p.books.doubt())

	if p.may.Grant {
		p.deliver(rest - p.plan.Doubtful)
	}
}

// carry returns how many units of the gap have arrived from rolled versions. It plans their moves only for an operator.
func (p *rollPlanner) carry(gap int64) (carried int64) {
	carries, _ := p.books.keptCarries()
	for _, c := range carries {
		part := min(c.Arrived, gap-carried)
		carried += part

		if part > 0 && p.may.Grant {
			p.plan.Carries = append(p.plan.Carries, Move{c.Version, part})
		}
	}

	return carried
}

// restoreLimit is how much of the gap may go back on sale besides the carried units. Doubtful units may not. Nor may the offer
// exceed the room, or the next plan would take the same units off sale again, as a repayment.
func (p *rollPlanner) restoreLimit(gap, carried int64) int64 {
	limit := max(p.withoutDoubtful(gap-carried), 0)
	if len(p.books.versions) == 1 { // no rolled version is left to repay
		return limit
	}

	room := p.books.room()
	if p.books.doubt() > 0 { // a total may have been raised falsely, and only then do the two rooms need to be told apart
		room = min(room, p.books.provenRoom())
	}

	return upTo(limit, room-p.offered(p.resells)-carried)
}

// deliver puts new units on sale, and keeps the next plan from repaying an old debt with them.
//
// Suppose the shop has lowered the new total by 3 for three late payments, and Redis has followed it. The debt is then still
// recorded, but not due, because the room counts the 3 followed units. A delivery is recorded as following too, and so cancels
// that record: the debt would become due, and cost 3 units a second time. So a delivery of 7 follows 10 and repays 3.
// Those 3 never go on sale.
func (p *rollPlanner) deliver(units int64) {
	p.plan.Followed += units
	if units == 0 || p.books.paidLate() == 0 {
		return
	}

	// The low bound has no followed units, so this is what would become due.
	low, _, _ := p.books.bounds()
	roomWithoutFollowed := low - p.books.versions.Active()
	due := p.offered(p.resells) + p.Idle + p.plan.Carried() - roomWithoutFollowed

	repaid := p.repay(min(due, p.books.paidLate()), 0)
	p.plan.Followed += repaid
}

// surplus is [planner.surplus] without the units of rolled versions that a shared row still counts as sold.
func (p *rollPlanner) surplus() int64 {
	return min(p.gap(p.resells), p.totalBeyondUnits()-p.books.notRestocked())
}

// surplusOfTotal is the surplus as it will be once Redis has followed the sales without an order. Those must not pass for a
// lowered total: with 75 units in Redis, it is 5 for a row of 80/0, and also for one of 80/2. Idle units are taken
// to belong to archived orders, which look like such sales but need no following.
func (p *rollPlanner) surplusOfTotal() int64 {
	toFollow := max(p.soldAndStillOffered()-p.Idle, 0)

	return min(p.gap(p.resells)+toFollow, p.totalBeyondUnits()-p.books.notRestocked())
}

// soldAndStillOffered is the sales without an order for which no unit has been taken off sale yet.
func (s Sale) soldAndStillOffered() int64 { return s.soldWithoutOrder() - s.Withheld - s.Followed }
