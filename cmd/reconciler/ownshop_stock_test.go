//go:build integration

package main

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/reservation"
)

const (
	repairAll   = "reconcile --deep --repair --yes"
	approveKind = "task approve --actor alice --reason checked --yes --kind "
)

// newShopInDeficit has 13 orders in a bucket of 10 units, and a second bucket with 10 left.
func newShopInDeficit(t *testing.T) *ownShop {
	t.Helper()
	s := newOwnShop(t, 2)
	s.buy(s.scope, "x", "y", "z")
	s.failOver(s.scope, "x", "y", "z")
	s.buy(s.scope, strings.Split("abcdefghij", "")...)
	return s
}

func TestDeficitIsFilledInAClosedVersion(t *testing.T) {
	t.Parallel()
	s := newShopInDeficit(t)
	s.run(exitDone, "sale close $SKU --version 1")
	const byHand = "transfer create $SKU --version 1 --from 1 --to 0 --wait "
	s.run(exitFailed, byHand+"--units 4 --reason deficit", "is CLOSED")
	s.run(exitDone, byHand+"--units 1 --reason short")
	s.wantStock(s.at(1, 1), "CLOSED", 9, 0)
	s.run(exitDone, "reconcile --repair --yes")
	s.wantStock(s.at(1, 0), "CLOSED", 0, 13)
	s.wantStock(s.at(1, 1), "CLOSED", 7, 0)
}

func TestRollAfterAFailover(t *testing.T) {
	t.Parallel()
	s := newShopInDeficit(t)
	s.run(exitFailed, "sale roll $ACTIVITY", "Nothing was paused", "--repair")
	s.run(exitDone, repairAll)
	s.run(exitDone, "sale roll $ACTIVITY")
	s.run(exitDone, "sale roll $ACTIVITY")
	s.wantStock(s.at(1, 0), "CLOSED", 0, 13)
	s.wantStock(s.at(2, 0), "ACTIVE", 7, 0)
}

func TestRollBesideAWithdrawalThatFindsNoUnit(t *testing.T) {
	t.Parallel()
	s := newOwnShop(t, 2)
	s.run(exitDone, "sale supply $SKU --version 1 --bucket 0 --withdraw 2 --reason damaged")
	var id string
	if err := s.db.QueryRow(t.Context(), `SELECT supply_id FROM seckill.stock_supply`).Scan(&id); err != nil {
		t.Fatal(err)
	}
	s.inRedis("del", reservation.DefaultKeyspace.Transfer(s.scope, id)) // a failover undoes it, and buyers take the units
	s.inRedis("hset", reservation.DefaultKeyspace.Stock(s.scope), "initial", 10, "available", 10)
	s.buy(s.scope, strings.Split("abcdefghij", "")...)
	s.run(exitDone, "sale roll $ACTIVITY", "2 available units of version 1 are not moved")
	s.run(exitDone, "sale roll $ACTIVITY")
	s.wantStock(s.at(2, 0), "ACTIVE", 8, 0)
	s.run(exitDone, "reconcile --deep")
}

func TestRollLeavesRoomForARecount(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		available, reserved int
		kind, cause         string
	}{
		"the sum is broken":       {1, 0, "invariant_broken", "sum"},
		"a unit has leaked":       {-1, 1, "count_drift", "units_held_by_nobody"},
		"a sold unit is for sale": {1, -1, "count_drift", "held_units_for_sale"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newOwnShop(t, 1)
			s.buy(s.scope, "a", "b")
			s.shift(s.scope, c.available, c.reserved)
			s.run(exitFailed, "sale roll $ACTIVITY", "Nothing was paused")
			s.run(exitDone, "sale pause $SKU --version 1")
			s.run(exitFailed, "sale roll $ACTIVITY --reopen "+s.scope.SKUID, "stays PAUSED", "--abort")
			s.run(exitDrift, repairAll)
			s.run(exitDone, "task list", c.kind, c.cause)
			s.run(exitDone, approveKind+c.kind, "applied")
			s.run(exitDone, "sale roll $ACTIVITY")
			s.wantStock(s.at(1, 0), "CLOSED", 8, 2)
			s.wantStock(s.at(2, 0), "PREPARED", 8, 0)
		})
	}
}

// A recount does not see a reservation that is missing from reservation_expiry. It would give that unit back, and the
// release would later give it back again.
func TestRecountWaitsForWhatIsNotIndexed(t *testing.T) {
	t.Parallel()
	s := newOwnShop(t, 1)
	s.buy(s.scope, "a", "b")
	s.reserve(s.scope, "orphan")
	s.reserve(s.scope, "rejected", reservation.StatusEnqueued, reservation.StatusRejected)
	s.sql(`SELECT seckill.reject_reservation('rejected', 'no', $1)`, s.scope.Tag())
	s.shift(s.scope, 1, 0)
	s.run(exitDone, "sale pause $SKU --version 1")
	s.run(exitDrift, repairAll)
	expiry := reservation.DefaultKeyspace.Index(s.scope, reservation.ReservationExpiry)

	s.inRedis("zrem", expiry, "rejected")
	s.run(exitFailed, approveKind+"invariant_broken", "`unindexed_reservation` of `rejected`")

	s.inRedis("zrem", expiry, "orphan")
	s.inRedis("del", reservation.DefaultKeyspace.Reservation(s.scope, "orphan"))
	s.run(exitDrift, repairAll)
	s.run(exitFailed, approveKind+"invariant_broken", "`orphan_member` first")
	s.run(exitFailed, approveKind+"orphan_member", "INVARIANT") // adopted, and released once the sum is right

	s.run(exitDone, approveKind+"invariant_broken", "applied")
	s.wantStock(s.scope, "PAUSED", 6, 4)
	s.run(exitDone, repairAll)
	s.wantStock(s.scope, "PAUSED", 8, 2)
}
