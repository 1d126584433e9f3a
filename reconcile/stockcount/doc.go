// Package stockcount counts a bucket's reserved units, and the reservations and orders that hold them, exactly and during
// a sale. Reconciliation evaluates its readings, transfers count their donors with it, and an [Offer] compares it with the
// shop's stock.
//
// With E the members of reservation_expiry and O the orders that hold a
// unit (active ones, and cancelled ones whose reservation exists and is not
// RELEASED),
//
//	deviation = reserved − |E ∪ O| = reserved − (|E| + |O| − |E ∩ O|)
//
// Above zero, units are reserved by nobody (under-selling). Below zero,
// reservations are lost (overselling).
//
// # Data in motion
//
// The two sides cannot be read at one instant, and E is read in pages. Still,
// the comparison is exact. Let F = reserved − |E|. Both are
// read in one script call, and neither a reservation nor a release changes F,
// since each moves both by one; only a reservation that leaves E as
// ORDER_CREATED does. And deviation = F − |O outside E|.
//
// A reading takes F at instant A, then fixes a snapshot of PostgreSQL at T,
// then reads the pages of E, then takes F again at B. O and its part in E are
// matched in the snapshot T. An order of T whose reservation left E before A is
// in F(A); one that leaves after B is met in E; one that leaves between may be
// met or not, and F(B) − F(A) says how many there are. Nothing that was ordered
// after T is in F(A), since T comes after A. So the deviation lies in
//
//	[ F(A) − |O outside E|, F(B) − |O outside E| ]
//
// which is a single number when no order was finished meanwhile, whatever the
// traffic of reservations and releases. A reading that left a range is made
// again, and the ranges are intersected. A scope whose numbers changed is
// in_motion; it contradicts only if its range excludes zero.
//
// A return lowers F. So the stock is read once more, at C, after the hashes of the
// cancelled orders. If returned_total has grown by R > 0 since A, the range is
//
//	[ F(A) − R − |O outside E|, F(C) + R − |O outside E| ]
//
// If R is negative, or the ends of a range are swapped, Redis has failed over, and
// the scope is read again.
package stockcount
