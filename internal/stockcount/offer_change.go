package stockcount

import "github.com/seckill/reconciler/internal/ledger"

// This file is the one rule by which Redis is kept in line with the shop: it offers the smaller of what operators have
// granted and what the shop has free. The job `returns`, reconciliations, approvals and `scope supply --follow` share it.

// Permission is what a [Change] may do beyond withholding units for the booked difference and putting them back.
type Permission struct {
	Book  bool // book the difference as it is now
	Lower bool // take out all units that the shop lacks
	Raise bool // offer followed units again
	Grant bool // also offer units of the shop's total that the version never had

	Adding int64 // stock that an operator is about to add, which pays the debts of rolled versions first
}

// Change is what is to be done after a reading. Units are added to Redis; below zero, they are taken out.
type Change struct {
	Difference         int64 // the booked difference afterwards
	Withheld, Followed int64 // units, by the kind of their rows in the journal
	Repaid             int64 // units that go back to rolled versions, whose late payments need them. That takes no permission

	TooMany int64 // units that Redis goes on offering although the shop lacks them
	TooFew  int64 // units that were taken out, are free in the shop again, and stay off sale
}

// Units is by how much the version changes.
func (c Change) Units() int64 { return c.Withheld + c.Followed - c.Repaid }

// Lacks is how many units Redis must give up, with or without permission.
func (c Change) Lacks() int64 { return c.TooMany + max(-c.Units(), 0) }

// MayCorrectAutomatically reports whether the daemon books a difference by itself: one that shrinks, or a counter that is at
// most 5 units or 1 % of the total above the orders.
func MayCorrectAutomatically(difference, corrections, total int64) bool {
	return difference >= min(corrections, 0) && difference <= max(corrections, 5, total/100)
}

// Change decides what follows from the reading. returns says that the units of cancelled orders are sold again.
func (o Offer) Change(returns bool, may Permission) Change {
	c := Change{Difference: o.Corrections.Difference, Repaid: ledger.Sum(o.Repayments(returns, may))}
	if o.HasRow {
		o.Units -= c.Repaid
		c = o.followRow(c, returns, may)
	}
	return c
}

// Repayments are the parts of [Change].Repaid.
func (o Offer) Repayments(returns bool, may Permission) []ledger.Move {
	if o.rolled {
		return nil
	}
	return o.Chain.Repayments(o.offered(returns), may.Adding)
}

// followRow adds what the shop's row calls for.
func (o Offer) followRow(c Change, returns bool, may Permission) Change {
	if returns && may.Book {
		c.Difference = o.Difference()
	}
	returning := returns && c.Difference == o.Difference()
	// Withheld is below zero where an earlier release has put back more than it had taken out.
	units := -min(max(-o.gap(returning), -o.Corrections.Withheld), max(o.offered(returning), 0))
	if units >= 0 {
		if c.Repaid == 0 {
			o.raise(&c, returns, may)
		}
		return c
	}
	var explained int64
	if returns {
		explained = max(o.Difference(), 0) + max(-o.Moved, 0)
	}
	if returning || may.Lower {
		c.Withheld = max(units, min(o.Corrections.Withheld-explained, 0))
	}
	if may.Lower {
		c.Followed = units - c.Withheld
	}
	c.TooMany = c.Withheld + c.Followed - units
	return c
}

// raise fills in the units that go back on sale.
func (o Offer) raise(c *Change, returns bool, may Permission) {
	gap := max(o.gap(returns), 0)
	free := gap
	if len(o.Chain) > 1 { // units that cover a late payment stay off sale
		free = max(min(gap, o.Chain.Room()-o.offered(returns)), 0)
	}
	withheld := min(free, max(o.Corrections.Withheld, 0))
	followed := min(free-withheld, o.Corrections.Followed)
	switch {
	case o.Unsteady:
	case !returns && may.Raise:
		c.Withheld = withheld
	case returns && o.Difference() == o.Corrections.Difference:
		// Not with the stock correction itself: a return that was decided under the old difference may be on its way, and would
		// put the same unit on sale.
		c.Withheld = withheld
	}
	switch {
	case may.Grant:
		surplus := o.Total - o.Units + o.Moved - o.Repaid - o.Chain.Debt() // the row may still show what late payments took
		c.Followed = max(followed, min(gap, surplus)-withheld)
	case may.Raise:
		c.Followed = followed
	case returns:
		c.TooFew = followed
	default: // no job puts the withheld ones back
		c.TooFew = followed + withheld
	}
}

// offered counts the units of cancelled orders only if they are about to be returned.
func (o Offer) offered(returning bool) int64 {
	units := o.Units - o.Active - o.Idle - o.Moved
	if !returning {
		units -= o.Holding
	}
	return units
}

// gap is what the shop can still deliver, less what Redis offers. A counter below the orders is not believed.
func (o Offer) gap(returning bool) int64 {
	return max(o.Total-max(o.Sold, o.Active), 0) - o.offered(returning)
}
