package ledger

// A lower total may be no write-off. Shipping may lower both numbers of the row, and a wrong order view may call shipped orders
// inactive. Each such order then looks like a cancellation whose unit was written off, and returning it tells a paid buyer that
// it is cancelled. So the daemon writes units off only if both of these rules allow it.

// ordersPerWriteOff is the smallest wave of cancellations within which the loss of one unit passes for a write-off.
const ordersPerWriteOff = 10

// MayBeShipments judges the orders that have turned inactive between two readings, by how far the total has fallen meanwhile.
// A unit that breaks within a wave of cancellations looks exactly like one that is shipped, so only a small share passes:
//
//	orders   fall   may be shipments
//	 0       3      no
//	 3       0      no
//	 3       3      yes
//	 9       1      yes
//	10       1      no, although one of the ten could be
func MayBeShipments(orders, fall int64) bool { return orders > 0 && orders < fall*ordersPerWriteOff }

// LacksOnlyAFew reports whether the units that the total lacks are few enough to write off without an operator, with those that
// are written off already. That bounds the shipped orders that can hide among cancellations: 5 of 200 units, or 30 of 3,000.
func (s Sale) LacksOnlyAFew() bool {
	lacking := s.Plan(true, Permission{}).TooMany

	return s.Row != nil && MayCorrectAutomatically(s.WrittenOff+lacking, 0, s.Row.Total)
}
