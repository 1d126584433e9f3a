package ledger

// A lower total may be no write-off. Shipping may lower both numbers of the row, and a wrong order view may call shipped orders
// inactive. Each such order then looks like a cancellation whose unit was written off, and returning it tells a paid buyer that
// it is cancelled. So the daemon writes units off only if both of these rules allow it.

// ordersPerWriteOff is the smallest wave of cancellations beside which the loss of one unit passes for a write-off.
const ordersPerWriteOff = 10

// Wave is the orders that have turned inactive between two passes. The zero value stands for orders that nobody saw turn inactive.
type Wave struct {
	Orders      int64
	TotalBefore int64 // the shop's total in the earlier pass
}

// MayBeShipments reports whether the wave is too small for the units that are gone: those that the total lacks, or its fall since
// before the wave if a surplus hides a part. When they went does not matter, since a shop may lower its total before or after it
// ships. A unit that breaks beside a wave of cancellations looks exactly like one that is shipped, so only a small share passes:
//
//	orders   fall   lacking   may be shipments
//	 3       3      3         yes
//	 3       0      3         yes, the total may have fallen first
//	 9       1      1         yes
//	10       2      1         yes
//	10       1      1         no, although one of the ten could be
func (w Wave) MayBeShipments(total, lacking int64) bool {
	gone := max(w.TotalBefore-total, lacking)

	return w.Orders < gone*ordersPerWriteOff
}

// LacksOnlyAFew reports whether the units that the total lacks are few enough to write off without an operator, with those that
// are written off already. That bounds the shipped orders that can hide among cancellations: 5 of 200 units, or 30 of 3,000.
func (s Sale) LacksOnlyAFew() bool {
	lacking := s.Plan(true, Permission{}).TooMany

	return s.Row != nil && MayCorrectAutomatically(s.WrittenOff+lacking, 0, s.Row.Total)
}
