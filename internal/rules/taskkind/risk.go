package taskkind

import "slices"

// Severity decides the verdict of a reconciliation: critical findings and errors are drift, and the others are only
// reported. Task lists sort and filter by it. Package reconcile publishes the same values.
type Severity string

// The severities.
const (
	Critical Severity = "critical"
	Error    Severity = "error"
	Warning  Severity = "warning"
	Info     Severity = "info"
)

// Risk is the harm that a problem can do to the shop or its buyers. The status summary names the worst one.
type Risk string

// The risks. The first two tell the operator "oversold", so they need evidence that a sold unit has a second buyer or is
// on sale again.
const (
	Oversold     Risk = "double_sale"    // an existing order may have no unit of its own
	Oversell     Risk = "oversell"       // more may be sold than there is
	OrderInDoubt Risk = "order_in_doubt" // a buyer may have paid for an order that is missing or wrong
	Unguarded    Risk = "unguarded"      // a safeguard is off or unverified, but nothing shows that a unit can be sold twice
	BuyersWait   Risk = "buyers_wait"
	StockHeld    Risk = "stock_held" // units stay unsold
	NoRisk       Risk = "none"
)

// Rank orders risks, the worst first.
func (r Risk) Rank() int {
	return slices.Index([]Risk{Oversold, Oversell, OrderInDoubt, Unguarded, BuyersWait, StockHeld, NoRisk}, r)
}

// Money reports whether the shop may take money for something that it cannot deliver.
func (r Risk) Money() bool { return r.Rank() <= Unguarded.Rank() }
