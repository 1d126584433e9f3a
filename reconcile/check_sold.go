package reconcile

import (
	"fmt"

	"github.com/seckill/reconciler/internal/rules/ledger"
)

const notMadeSold = "not applicable: no row of the view seckill.stock_evidence says where the counter of sold units is"

const notMadeUncounted = "some of the stock or orders were not counted"

const notMadeFreeOnly = "not applicable: the view seckill.stock_evidence shows only the free units"

// mismatchedSold finds counters that disagree with the orders. A shop may or may not give a cancelled order's
// stock back, so any value between the active orders and all orders is right. So is a difference that is booked.
func mismatchedSold(k *skuReading) []contradiction {
	var out []contradiction
	for version, sold := range k.Sold {
		at := k.first(version)
		if at == nil || sold.Counter.FreeOnly {
			continue
		}
		counter, n := sold.Counter, sold.Orders
		orders := ledger.Version{Number: version, Active: n.Active, Cancelled: n.Cancelled, Unknown: n.Unknown}
		least, most := k.Chain(version).SoldRange(orders, at.Version.Booked.Difference)
		c := contradiction{
			check: CheckSoldMismatch, scope: at.Scope,
			pg: map[string]any{"total": counter.Total, "sold": counter.Sold, "active": n.Active, "cancelled": n.Cancelled, "unknown_status": n.Unknown},
		}
		says := fmt.Sprintf("the counter says %d of %d units sold, and version %d has %d active and %d other orders", counter.Sold, counter.Total,
			counter.Version, n.Active, n.Cancelled+n.Unknown)
		switch {
		case counter.Sold < least:
			c.cause, c.lo, c.hi = "below", counter.Sold-least, counter.Sold-least
			c.message = fmt.Sprintf("%s: unless shipping lowers the counter, %d orders were not deducted, and their units can be sold again", says, least-counter.Sold)
		case counter.Sold > most && !at.Closed(): // a closed sale's orders may be archived
			c.cause, c.lo, c.hi = "above", counter.Sold-most, counter.Sold-most
			c.message = fmt.Sprintf("%s: %d sold units have no visible order", says, counter.Sold-most)
		case counter.Sold > counter.Total:
			c.cause, c.lo, c.hi = "beyond_total", counter.Sold-counter.Total, counter.Sold-counter.Total
			c.message = says + ": more than there are"
		default:
			continue
		}
		c.message += k.wholeRowNote(version)
		if chain := k.Chain(version); chain.InheritsRow() && c.cause != "below" {
			describeInheritedRow(&c, chain.WholeRow(version))
		}

		if c.cause != "beyond_total" && counter.Sold <= counter.Total {
			k.leaveToReselling(&c, at.Version)
		}
		out = append(out, c)
	}
	return out
}

// describeInheritedRow rewords a finding about a counter that may include earlier rounds. A lowered total then looks like
// sales without an order, so the counter must not be blamed.
func describeInheritedRow(c *contradiction, row ledger.Row) {
	c.pg["total"] = row.Total
	c.pg["sold"] = row.Sold
	c.pg["free"] = row.Free()
	c.pg["active_in_version"] = c.pg["active"]

	c.message = fmt.Sprintf("the stock row, which has also served earlier versions, shows %d of %d sold: ", row.Sold, row.Total)
	if c.cause == "above" {
		c.message += fmt.Sprintf("only %d are free, so units were written off, or sold without a visible order", row.Free())
	} else {
		c.message += "more than there are"
	}
}

// wholeRowNote gives the numbers that an operator finds in the stock table, if a message has named only a version's part of them.
func (k *skuReading) wholeRowNote(version int64) string {
	whole := k.Chain(version).WholeRow(version)
	if whole.Sold <= k.Sold[version].Counter.Sold {
		return ""
	}

	return fmt.Sprintf("; with the sales of other versions, the stock row shows %d of %d sold", whole.Sold, whole.Total)
}

// first returns the first bucket of a version that was counted in this round.
func (k *skuReading) first(version int64) *scopeReading {
	for _, s := range k.Scopes {
		if s.Scope.Version == version && s.Full && s.Counted && !s.Failed() {
			return s
		}
	}
	return nil
}

// rowCompared reports whether a counted version has a stock row, and whether that shows only the free units.
func (k *skuReading) rowCompared() (compared, freeOnly bool) {
	for version, sold := range k.Sold {
		if k.first(version) != nil {
			return true, sold.Counter.FreeOnly
		}
	}
	return false, false
}
