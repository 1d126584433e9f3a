package figures

import (
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
)

// redisCounters are the counters of a version's buckets, added up.
type redisCounters struct {
	available  Count
	reserved   Count // includes the undecided reservations
	undecided  Count
	returned   Count
	anyRetired bool
	anyDrained bool
}

func sumCounters(buckets []pgstore.RegisteredScope, snapshots []redisstore.Snapshot) redisCounters {
	var sum redisCounters

	for i, s := range snapshots {
		switch PresenceOf(buckets[i], s) {
		case Present:
			sum.available += Count(s.Available)
			sum.reserved += Count(s.Reserved)
			sum.undecided += Count(s.Expiry)
			sum.returned += Count(max(s.ReturnedTotal, 0))
		case Unopened:
			sum.available += Count(buckets[i].Initial)
		case Retired:
			sum.anyRetired = true
		case Drained:
			sum.anyDrained = true
		default: // its counters are unknown
		}
	}

	return sum
}

// estimate works out where a version's units are from its counters in Redis and a count of its orders. It reads no
// reservations. Without that count, every decided reservation that holds a unit counts as sold.
func estimate(buckets []pgstore.RegisteredScope, snapshots []redisstore.Snapshot, orders Orders) Figures {
	redis := sumCounters(buckets, snapshots)

	if redis.anyRetired || redis.anyDrained {
		if orders.Holding == Unknown {
			// The count does not depend on Redis. All units count as reserved, and [Join] removes those that have moved on.
			redis.reserved = Allocated(buckets)
		} else {
			// The count is from before the loss. It may lack the last sales, which Redis can no longer add.
			orders = Orders{}
		}
	}

	holding := max(redis.reserved-redis.undecided, 0)
	f := Figures{
		Units:     Units{Left: redis.available, Sold: holding, Paid: Unknown, Unpaid: Unknown},
		Buyers:    Buyers{Waiting: redis.undecided, Cancelled: Unknown, Refused: Unknown, Released: Unknown, Unexplained: Unknown, TurnedAway: Unknown},
		CountedAt: orders.CountedAt,
	}

	if !orders.CountedAt.IsZero() {
		f.applyOrders(orders, holding, redis.returned)
	}

	// An undecided reservation may have its order already. Its unit is then sold, and no longer held for a waiting buyer.
	withoutOrder := max(redis.reserved-f.Units.Sold-f.Units.HeldByCancelled, 0)
	f.Units.HeldForWaiting = min(redis.undecided, withoutOrder)
	f.Buyers.Ordered = f.Units.Sold

	if redis.anyDrained && !orders.CountedAt.IsZero() {
		f.inferUnsold(Allocated(buckets), orders)
	}

	return f
}

// inferUnsold works out the unsold units of a version that Redis has lost: 40 of 100 after 60 orders. If an order is not
// active, only Redis knew whether it still held its unit.
func (f *Figures) inferUnsold(units Count, orders Orders) {
	f.Units.Left = max(units-f.Units.Sold, 0)

	if orders.Cancelled+orders.UnknownStatus > 0 {
		f.Units.Left = Unknown
		f.Units.HeldByCancelled = Unknown
	}
}

// applyOrders divides the units that decided reservations are holding into sold ones and those of cancelled orders, which
// Redis cannot tell apart.
//
// Suppose a count found 7 active and 5 cancelled orders while Redis held 10 units, and Redis now holds 30. Then cancelled
// orders hold 3 units, and 20 were sold since the count, which makes 27 sold.
//
// Units returned since the count come first from those 3, and then from the sold ones. Nothing else lowers the sold units,
// so the orders whose reservations a failover has lost still show.
func (f *Figures) applyOrders(orders Orders, holding, returned Count) {
	active := Count(orders.Active)
	heldAtCount := holding

	var soldSince, returnedSince Count
	if orders.Holding != Unknown {
		returnedSince = max(returned-orders.Returned, 0) // a failover or a rebuild can lower the counter
		heldOrReturned := holding + returnedSince
		heldAtCount = min(orders.Holding, heldOrReturned)
		coveredByCount := max(orders.Holding, active)
		soldSince = max(heldOrReturned-coveredByCount, 0)
	}

	heldWithoutActiveOrder := max(heldAtCount-active-Count(orders.UnknownStatus), 0)
	f.UnknownStatus = orders.UnknownStatus
	f.Buyers.Cancelled = Count(orders.Cancelled)
	awaitedReturn := min(heldWithoutActiveOrder, f.Buyers.Cancelled)
	f.Units.HeldByCancelled = max(awaitedReturn-returnedSince, 0)
	cancelledSince := max(returnedSince-awaitedReturn, 0)

	f.Units.Sold = max(active+soldSince-cancelledSince, 0)
	f.Units.Paid = min(orders.Paid, f.Units.Sold)
	f.Units.Unpaid = f.Units.Sold.Minus(f.Units.Paid)
}
