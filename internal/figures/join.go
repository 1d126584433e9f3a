package figures

import (
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/ledger"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// Stock is what PostgreSQL has recorded of one SKU's units.
type Stock struct {
	pgstore.SKUStock

	Rows map[reservation.VersionID]pgstore.ShopCounter // set by [ReadShopRows]
}

// Counted is one version as its own buckets and orders show it.
type Counted struct {
	Buckets   []pgstore.RegisteredScope
	Units     Units // where they are; [Join] works out where they came from
	Cancelled Count // orders
	// NotInRedis is the result of [NotInRedis], or unknown if Redis has lost a bucket or does not answer.
	NotInRedis Count
}

// Share is a version's part of its SKU's units. The shares of all versions add up.
type Share struct {
	Units   Units
	Rolled  bool  // a later version has got its unsold units
	Carried Count // units that came from rolled versions after the roll
	Surplus Count // units beyond the sale's that its roll found in shop.stock
}

// Join returns the share of each version of a SKU. The versions are sorted by number.
func Join(stock Stock, versions []Counted) []Share {
	shares := make([]Share, len(versions))
	rolledInto := map[int64]ledger.Chain{}
	for i, v := range versions {
		share, first := &shares[i], v.Buckets[0]
		id := first.Scope.VersionID()
		share.Units = stock.withOrigins(v)
		share.Carried, _ = stock.adjusted(id.Version, transfer.Carried)
		u := &share.Units
		next := slices.IndexFunc(versions, func(later Counted) bool { return later.Buckets[0].Scope.Version == first.Successor })
		if share.Rolled = first.Moved && next >= 0; share.Rolled {
			handedOver := Count(versions[next].Buckets[0].Total) + stock.carriedFrom(id.Version)
			share.Surplus = stock.followRolledRow(u, v, handedOver)
			u.handOver(handedOver, v.Cancelled)
			rolledInto[first.Successor] = append(slices.Clone(rolledInto[id.Version]), u.inLedger(v.Cancelled))
		} else if row, read := stock.Rows[id]; read && Ended(v.Buckets) {
			u.dropObsoleteWithholding(row, v.NotInRedis)
		}
		u.repay(rolledInto[id.Version])
	}
	return shares
}

// Allocated is the units of a version's buckets, with all stock adjustments and those that a roll has moved on.
func Allocated(buckets []pgstore.RegisteredScope) Count {
	units := buckets[0].Total
	for _, b := range buckets {
		units += b.Added - b.Withdrawn
	}
	return Count(units)
}

// NotInRedis is by how much a version's units exceed those of its buckets in Redis. It is 0 unless Redis has them all.
func NotInRedis(buckets []pgstore.RegisteredScope, snapshots []redisstore.Snapshot) Count {
	if snapshots == nil {
		return 0
	}
	gap := Allocated(buckets)
	for _, s := range snapshots {
		if s.Err != nil || !s.Configured() {
			return 0
		}
		gap -= Count(s.Initial)
	}
	return gap
}

// Ended reports whether none of the buckets can sell any more.
func Ended(buckets []pgstore.RegisteredScope) bool {
	now := time.Now()
	return !slices.ContainsFunc(buckets, func(b pgstore.RegisteredScope) bool { return !b.EndedBy(now) })
}

// Successor is the version that a roll has begun after the bucket's.
func Successor(bucket pgstore.RegisteredScope) reservation.VersionID {
	return reservation.VersionID{ActivityID: bucket.Scope.ActivityID, SKUID: bucket.Scope.SKUID, Version: bucket.Successor}
}

// ReadShopRows reads the shop's stock rows of the versions that were lowered to follow them, or ended with withheld units.
func ReadShopRows(ctx context.Context, store *pgstore.Store, stocks []*Stock) error {
	var followed []reservation.VersionID
	for _, stock := range stocks {
		for _, buckets := range pgstore.SplitScopes(stock.Scopes, reservation.Scope.VersionID) {
			id := buckets[0].Scope.VersionID()
			_, lowered := stock.adjusted(id.Version, transfer.Followed)
			putBack, withheld := stock.adjusted(id.Version, transfer.Withheld)
			if lowered > 0 || withheld > putBack && Ended(buckets) {
				followed = append(followed, id)
			}
		}
	}
	if followed == nil {
		return nil
	}
	rows, err := store.ShopCounters(ctx, followed)
	for _, stock := range stocks {
		stock.Rows = rows
	}
	return err
}

// withOrigins notes what a version had to sell. Units that came from another version are not added: they were offered there.
// Withheld units that were put back are neither added nor withdrawn.
func (s Stock) withOrigins(v Counted) Units {
	u, id := v.Units, v.Buckets[0].Scope.VersionID()
	carried, repaid := s.adjusted(id.Version, transfer.Carried)
	putBack, withheld := s.adjusted(id.Version, transfer.Withheld)
	putBack = min(putBack, withheld)
	u.Offered, u.Added, u.Withdrawn = Count(v.Buckets[0].Total)+carried-repaid, -carried-putBack, -repaid-putBack
	for _, b := range v.Buckets {
		u.Added += Count(b.Added)
		u.Withdrawn += Count(b.Withdrawn)
	}
	u.SoldWithoutOrder = withheld - putBack
	// With returns off nothing is withheld. Redis then follows the shop's row, whether its total fell or its counter rose.
	if row, followed := s.Rows[id]; followed {
		raised, lowered := s.adjusted(id.Version, transfer.Followed)
		u.SoldWithoutOrder += max(min(Count(row.Sold)-u.Sold-u.SoldWithoutOrder, lowered-raised), 0)
	}
	return u
}

// adjusted sums a version's stock adjustments of one kind.
func (s Stock) adjusted(version int64, kind transfer.SupplyKind) (in, out Count) {
	for _, adjustment := range s.Adjustments {
		if adjustment.Version == version && adjustment.Kind == kind {
			in, out = in+Count(max(adjustment.Units, 0)), out+Count(max(-adjustment.Units, 0))
		}
	}
	return in, out
}

// carriedFrom counts the units that went from a rolled version to later ones after the roll.
func (s Stock) carriedFrom(version int64) (units Count) {
	for _, adjustment := range s.Adjustments {
		if adjustment.Kind == transfer.Carried && adjustment.From == version {
			units += Count(adjustment.Units)
		}
	}
	return units
}

// followRolledRow corrects a rolled version's units by what its row in shop.stock has kept. A roll hands on the whole row, and
// so adds the surplus that it had beyond the sale. And nothing is put back after a roll, so only the row shows that a
// withheld unit has got its order, or was restocked.
func (s Stock) followRolledRow(u *Units, v Counted, handedOver Count) (surplus Count) {
	kept, known := s.Kept[v.Buckets[0].Scope.Version]
	if !known {
		return 0
	}
	surplus = max(Count(kept)+handedOver-u.SoldWithoutOrder-Allocated(v.Buckets), 0)
	back := max(u.SoldWithoutOrder-max(Count(kept)-u.Sold, 0), 0)
	u.Added, u.Withdrawn, u.SoldWithoutOrder = u.Added+surplus, u.Withdrawn-back, u.SoldWithoutOrder-back
	return surplus
}

// handOver takes out of a rolled version the units that later versions got. They were offered only once.
//
// The old version's Redis goes on showing them, as available or as held. So it keeps only what was neither sold nor
// handed over, and its cancelled orders can hold no more than that. The units of the others were put back on sale.
func (u *Units) handOver(units, cancelled Count) {
	u.Offered -= units
	u.Left, u.HeldForWaiting = 0, 0
	if stayed := Count(u.inLedger(cancelled).Leftover()); u.HeldByCancelled != Unknown || stayed == 0 {
		u.HeldByCancelled = min(max(u.HeldByCancelled, 0), stayed)
	}
}

// inLedger describes a rolled version to the ledger.
func (u *Units) inLedger(cancelled Count) ledger.Version {
	return ledger.Version{Kept: int64(u.forOrders()), Active: int64(max(u.Sold, 0)), Cancelled: int64(max(cancelled, u.HeldByCancelled, 0))}
}

// repay takes the units that late payments of the rolled versions have used out of what the last version has left. The
// daemon withdraws them only while that version is on sale.
func (u *Units) repay(rolled ledger.Chain) {
	if left := int64(u.Left); left > 0 {
		u.Left -= Count(ledger.Sum(append(rolled, ledger.Version{Units: left}).Repayments(left, 0)))
	}
}

// dropObsoleteWithholding corrects an ended version whose shop counted units as sold before it wrote their orders. The
// withdrawal found no available unit, and nothing reverts it after the end, so those units would be counted twice.
func (u *Units) dropObsoleteWithholding(row pgstore.ShopCounter, notInRedis Count) {
	countedTwice := u.Sold + max(u.HeldByCancelled, 0) - u.forOrders()
	if notInRedis != Unknown {
		countedTwice = min(countedTwice, -notInRedis)
	}
	stillWithoutOrder := max(Count(row.Sold)-u.Sold, 0)
	obsolete := max(min(countedTwice, u.SoldWithoutOrder-stillWithoutOrder), 0)
	u.Withdrawn -= obsolete
	u.SoldWithoutOrder -= obsolete
}
