package reconcile

import (
	"fmt"
)

const notMadeSold = "not applicable: no row of the view seckill.stock_evidence says where the counter of sold units is"

const notMadeUncounted = "some of the stock or orders were not counted"

const notMadeFreeOnly = "not applicable: the view seckill.stock_evidence shows only the free units"

// mismatchedSold finds counters that are below the orders, or beyond the goods. One above the orders is no fault: it may count
// other sales, and it lowers what Redis offers.
func mismatchedSold(k *skuReading) (out []contradiction) {
	for _, version := range k.SKU.Versions {
		at := k.first(version.Number)
		v, _ := k.Counted(version, k.total(version))
		if at == nil || v.Row == nil || v.Row.FreeOnly {
			continue
		}

		row := v.Row
		c := contradiction{
			check: CheckSoldMismatch, scope: at.Scope,
			pg: map[string]any{"total": row.Total, "sold": row.Sold, "active": v.Active, "cancelled": v.Cancelled, "unknown_status": v.Unknown},
			message: fmt.Sprintf("the counter says %d of %d units sold, and version %d has %d active and %d other orders",
				row.Sold, row.Total, v.Number, v.Active, v.Cancelled+v.Unknown),
		}

		switch {
		case row.Sold < v.Active:
			c.cause = "below"
			c.lo = row.Sold - v.Active
			c.message += fmt.Sprintf(": unless shipping lowers the counter, %d orders were not deducted, and their units can be sold again", -c.lo)
		case row.Sold > row.Total && k.Overdrawn(v.Number):
			c.cause = "beyond_total"
			c.lo = row.Sold - row.Total
			c.message += ": more than there are"
		default:
			continue
		}

		c.hi = c.lo
		out = append(out, c)
	}
	return out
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
	for _, version := range k.SKU.Versions {
		if v, _ := k.Counted(version, 0); v.Row != nil && k.first(v.Number) != nil {
			return true, v.Row.FreeOnly
		}
	}
	return false, false
}
