package figures

import (
	"slices"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/transfer"
)

// Counted is one version as its own buckets and orders show it.
type Counted struct {
	Buckets   []pgstore.RegisteredScope
	Units     Units // where the units are now; [Join] works out where they came from
	Cancelled Count // orders
	// NotInRedis is the result of [NotInRedis], or unknown if Redis has lost a bucket or does not answer.
	NotInRedis Count
	// SharedRow is the result of [Stock.SharedRow], now or when the count was stored.
	SharedRow *Row
}

// Share is a version's part of its SKU's units. The shares of all versions add up to the SKU's figures.
type Share struct {
	Units   Units
	Rolled  bool  // a later version has received its unsold units
	Carried Count // units that came from rolled versions after the roll
	Surplus Count // units beyond the sale's that its roll found in the stock row
	// WrittenOff is the part of the withdrawn units that no stock adjustment records. See [Stock.countWriteOffs].
	WrittenOff Count
}

// Join returns the share of each version of a SKU. The versions are sorted by number.
//
// The versions' own counts cannot be added up, because a rolled version keeps showing the units that it has handed over.
// A sale of 100 units that rolls after 20 orders has 100 units in version 1 and 80 in version 2. Their shares are 20 and 80.
func Join(stock Stock, versions []Counted) []Share {
	shares := make([]Share, len(versions))
	predecessors := map[int64]ledger.Chain{} // by version: those that were rolled into it
	histories := map[int64]rowHistory{}      // by version

	for i, v := range versions {
		id := v.Buckets[0].Scope.VersionID()
		successor, rolled := successorOf(v, versions)

		earlier, continues := histories[id.Version]
		if !continues {
			earlier.uncounted = stock.RowServedEarlier[id.Version]
		}
		row, hasRow := stock.rowOf(id, earlier)

		share := Share{Units: stock.withOrigins(v), Rolled: rolled}
		share.Units.SoldWithoutOrder += stock.followedSales(v, share.Units, earlier)
		share.Carried, _ = stock.adjusted(id.Version, transfer.Carried)

		switch {
		case rolled:
			histories[successor.Scope.Version] = stock.historyAfter(earlier, v, share.Units, successor)

			handedOver := Count(successor.Total) + stock.carriedFrom(id.Version)
			share.Surplus = stock.followRolledRow(&share.Units, v, handedOver)
			share.Units.handOver(handedOver, v.Cancelled)

			predecessors[successor.Scope.Version] = append(slices.Clone(predecessors[id.Version]), share.Units.inLedger(v.Cancelled))
		case hasRow && Ended(v.Buckets):
			share.Units.dropObsoleteWithholding(row, v.NotInRedis)
		}

		share.Units.repay(predecessors[id.Version])
		if stock.ShowsFree { // nothing says where the missing units went, so they count only as withdrawn
			share.Units.SoldWithoutOrder = 0
		}

		shares[i] = share
	}

	stock.countMovedTotalsOnce(versions, shares)
	stock.countWriteOffs(versions, shares)

	return shares
}

// successorOf returns the first bucket of the version that has received v's unsold units, if that is among the versions.
func successorOf(v Counted, versions []Counted) (_ pgstore.RegisteredScope, found bool) {
	first := v.Buckets[0]
	at := slices.IndexFunc(versions, func(later Counted) bool { return later.Buckets[0].Scope.Version == first.Successor })
	if !first.Moved || at < 0 {
		return pgstore.RegisteredScope{}, false
	}

	return versions[at].Buckets[0], true
}

// withOrigins returns a version's units with Offered, Added, Withdrawn and SoldWithoutOrder filled in.
//
// The registry sums up stock adjustments of all kinds. But carried units were offered in another version, and withheld
// units that were put back cancel out. Suppose a version of 80 units gets a delivery of 10 and 3 carried units, and 2 of
// its 5 withheld units are put back. The registry has 15 added and 5 withdrawn. The result is 83 offered, 10 added and
// 3 withdrawn, and those 3 are sold without an order.
func (s Stock) withOrigins(v Counted) Units {
	id := v.Buckets[0].Scope.VersionID()
	carried, repaid := s.adjusted(id.Version, transfer.Carried)
	putBack, withheld := s.adjusted(id.Version, transfer.Withheld)
	putBack = min(putBack, withheld)

	var added, withdrawn Count
	for _, b := range v.Buckets {
		added += Count(b.Added)
		withdrawn += Count(b.Withdrawn)
	}

	u := v.Units
	u.Offered = Count(v.Buckets[0].Total) + carried - repaid
	u.Added = added - carried - putBack
	u.Withdrawn = withdrawn - repaid - putBack
	u.SoldWithoutOrder = withheld - putBack

	return u
}

// followRolledRow corrects a rolled version's units by what its row has kept, and returns [Share].Surplus. That is known
// only for shop.stock, and where the shop's own tool made the successor.
func (s Stock) followRolledRow(u *Units, v Counted, handedOver Count) (surplus Count) {
	kept, known := s.Kept[v.Buckets[0].Scope.Version]
	if !known {
		return 0
	}

	// A roll hands over all that the row has free. If a sale of 100 keeps 20 and hands over 85, the roll has added 5.
	inRow := Count(kept) + handedOver
	inSale := Allocated(v.Buckets) + u.SoldWithoutOrder
	surplus = max(inRow-inSale, 0)
	u.Added += surplus

	// No withheld unit is put back after a roll, so only the row shows that one was restocked or has an order by now.
	// If 5 were withheld, and the row keeps 22 units for 20 orders, 3 are no longer sold without an order.
	keptWithoutOrder := max(Count(kept)-u.Sold, 0)
	obsolete := max(u.SoldWithoutOrder-keptWithoutOrder, 0)
	u.addSoldWithoutOrder(-obsolete)

	return surplus
}

// addSoldWithoutOrder keeps SoldWithoutOrder a part of Withdrawn, and so leaves the total as it is.
func (u *Units) addSoldWithoutOrder(units Count) {
	u.Withdrawn += units
	u.SoldWithoutOrder += units
}

// handOver removes the units that later versions have received from a rolled version's figures.
//
// Redis still shows them in the old version, as available or as held. Suppose a sale of 100 units has 15 active and
// 5 cancelled orders, and has handed over 83. Of its other 17 units 15 are sold, so the cancelled orders hold 2, not 5.
func (u *Units) handOver(units, cancelled Count) {
	u.Offered -= units
	u.Left = 0
	u.HeldForWaiting = 0

	stayed := Count(u.inLedger(cancelled).Leftover())
	if u.HeldByCancelled == Unknown && stayed > 0 {
		return // without Redis, nothing says how many of them are held
	}

	heldInRedis := max(u.HeldByCancelled, 0)
	u.HeldByCancelled = min(heldInRedis, stayed)
}

// inLedger describes a rolled version to the ledger. Unknown counts become 0.
func (u *Units) inLedger(cancelled Count) ledger.Version {
	return ledger.Version{Kept: int64(u.forOrders()), Active: int64(max(u.Sold, 0)), Cancelled: int64(max(cancelled, u.HeldByCancelled, 0))}
}

// repay subtracts the units that late payments of the rolled versions have used from what the last version has left. Redis
// may still show them, because the daemon withdraws them only while that version is on sale.
//
// If version 1 has kept 20 units and now has 25 active orders, 75 of the 80 available in version 2 are left.
func (u *Units) repay(rolled ledger.Chain) {
	left := int64(u.Left)
	if left <= 0 {
		return
	}

	chain := append(slices.Clone(rolled), ledger.Version{Units: left})
	u.Left -= Count(ledger.Sum(chain.Repayments(left, 0)))
}

// dropObsoleteWithholding corrects an ended version whose shop counted units as sold before it wrote their orders.
//
// Suppose all 60 units are reserved, and the counter is 3 ahead of the orders. The daemon records 3 as withheld, although
// Redis has none to give. Then the orders arrive, and after the sale's end nothing reverts that record. The figures would
// show 60 sold and 3 more without an order. Those 3 are dropped, unless the counter is still ahead.
func (u *Units) dropObsoleteWithholding(row pgstore.ShopCounter, notInRedis Count) {
	countedTwice := u.Sold + max(u.HeldByCancelled, 0) - u.forOrders()
	if notInRedis != Unknown {
		neverLeftRedis := -notInRedis
		countedTwice = min(countedTwice, neverLeftRedis)
	}

	stillWithoutOrder := max(Count(row.Sold)-u.Sold, 0)
	obsolete := min(countedTwice, u.SoldWithoutOrder-stillWithoutOrder)
	u.addSoldWithoutOrder(-max(obsolete, 0))
}
