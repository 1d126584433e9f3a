package histories

import (
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// The ledger is what operators have put on sale. It is kept from their commands, and takes nothing from the daemon's records.
type ledger struct {
	first   int64 // the oldest version whose units rolls have handed on to the one on sale
	granted int64 // to that version and all since
	// offeredAgain is the granted units that operators have added once more, because an earlier version had kept them.
	offeredAgain int64
	// A command that was cut off may or may not be carried out. So the grant may be higher or lower by so many units.
	maybeAdded, maybeWithdrawn int64
	unbooked                   []withdrawal // whose completion a restore has undone
	// withdrawnWhileWithheld may stay in the rows' totals: the shop lacked those units, so a lower total would take them twice.
	withdrawnWhileWithheld int64
}

// A shelf is one version in the shop's own tables.
type shelf struct {
	Version, Total, Sold int64
	Orders               int64 // that are not cancelled, and were made for a reservation
	Cancelled            int64
	ByStaff              int64 // orders that are not cancelled, and have no reservation
}

// free is what the shop can still sell. It believes whichever of counter and orders leaves less.
func (s shelf) free() int64 { return max(s.Total-max(s.Sold, s.Orders+s.ByStaff), 0) }

// difference is by how much the counter is above the orders that the daemon can see.
func (s shelf) difference() int64 { return s.Sold - s.Orders }

// shelves are those of the ledger's versions, the oldest first.
func (w *world) shelves() []shelf {
	rows, _ := w.db.Query(w.ctx, `
		SELECT s.activity_version, total, sold, count(reservation_id) FILTER (WHERE status <> 'CANCELLED'),
		       count(*) FILTER (WHERE status = 'CANCELLED'), count(order_id) FILTER (WHERE reservation_id IS NULL)
		FROM shop.stock AS s LEFT JOIN shop.orders AS o ON o.activity_version = s.activity_version
		WHERE s.activity_version >= $1 GROUP BY 1, 2, 3 ORDER BY 1`, w.ledger.first)
	all, err := pgx.CollectRows(rows, pgx.RowToStructByPos[shelf])
	w.must(err)
	return all
}

// hasGoodsBeyondGrant reports whether the shop has more orders than operators have granted, and its view shows that each has
// deducted a unit that exists. A late payment then harms nobody, although Redis has no unit for it.
func (w *world) hasGoodsBeyondGrant() bool {
	var orders, free int64
	for _, s := range w.shelves() {
		if s.Sold < s.Orders {
			return false
		}
		orders += s.Orders
		free += s.Total - s.Sold
	}

	return !w.has("view", "none") && free >= 0 && orders > w.ledger.granted-w.ledger.maybeWithdrawn
}

// offersTooMany reports whether the newest version has more units available than the shop has free.
func (w *world) offersTooMany() bool {
	shelves := w.shelves()
	newest, available := shelves[len(shelves)-1], int64(0)
	for _, scope := range w.scopes(fmt.Sprint("v", newest.Version)) {
		units, _ := w.redis.HGet(w.ctx, reservation.DefaultKeyspace.Stock(scope), "available").Int64()
		available += units
	}
	return available > newest.free()
}

// countOffer checks the version on sale against the shop's own tables, whatever the daemon has withheld from it.
// Units may be kept only by cancelled orders, or for an operator to decide.
func (c *census) countOffer(version int64, sums books) {
	row := first(c.shelves(), func(s shelf) bool { return s.Version == version })
	if row.Version == 0 { // somebody has opened it before its roll was finished
		return
	}

	c.expectf(sums.available+sums.idle >= row.free()-c.ledger.withdrawnWhileWithheld, "L2: a free unit is not on sale: Redis has %+v, the shop %+v", sums, row)
	c.expectf(sums.available-sums.inClosed <= row.free(), "L2: Redis offers more than the shop has: Redis has %+v, the shop %+v", sums, row)

	for _, old := range c.shelves() {
		if old.Version < version && !c.excusesVersion(old.Version) {
			c.expectf(old.free() <= c.ledger.withdrawnWhileWithheld, "L2: a free unit stays in an old row, although the advice was followed: %+v", old)
		}
	}
}
