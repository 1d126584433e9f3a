package stockcount

import (
	"context"
	"slices"

	"github.com/seckill/reconciler/reservation"
)

// An order is untraced if neither it nor its claim names a version, and Redis has lost its reservation.

// RoundEvidence is an optional part of [Orders]. Without it, no untraced order is charged to a version.
type RoundEvidence interface {
	// ClaimedInRound returns those of the reservations that were ordered after the version was registered.
	// A backfilled claim does not tell that.
	ClaimedInRound(ctx context.Context, v reservation.VersionID, reservationIDs []string) ([]string, error)
	// OrdersInRound counts the version's orders, and those without a version that were made since. Cancelled ones are left out.
	OrdersInRound(ctx context.Context, v reservation.VersionID) (int64, error)
}

// chargeToNewestRound gives untraced orders the version of the newest round, where a mistake can only hold a unit back.
//
// Suppose round 1 is closed, round 2 has 25 units, and a failover loses 10 orders. If one of them really came from a late
// message of round 1, round 2 offers 15 units instead of 16. Round 1 shows one unit too many, but never sells or passes it on.
func (c *Counter) chargeToNewestRound(ctx context.Context, k *SKUReading, untraced []versionSearch) error {
	evidence, available := c.Orders.(RoundEvidence)
	if !available {
		return nil
	}

	byRound := map[int64][]versionSearch{}
	for _, o := range untraced {
		if k.mayCharge(o) {
			byRound[o.newest().Number] = append(byRound[o.newest().Number], o)
		}
	}

	for _, orders := range byRound {
		if err := k.charge(ctx, evidence, orders); err != nil {
			return err
		}
	}

	return nil
}

func (o versionSearch) newest() Version { return o.among[len(o.among)-1] }

// mayCharge reports whether the order's candidates share a stock row, and only the newest can still put a unit on sale.
func (k *SKUReading) mayCharge(o versionSearch) bool {
	newest := o.newest()
	if o.ambiguous || len(k.others) > 0 {
		return false
	}
	if !newest.RowServedEarlier || newest.Kept != nil || newest.allBucketsAre(reservation.ScopePrepared) {
		return false
	}

	for _, earlier := range o.among[:len(o.among)-1] {
		if earlier.Successor != 0 || !earlier.allBucketsAre(reservation.ScopeClosed) {
			return false
		}
	}

	return newest.registered(k.bucketOf(*o.Order, newest))
}

func (v Version) allBucketsAre(state string) bool {
	return !slices.ContainsFunc(v.Buckets, func(b reservation.Bucket) bool { return b.State != state })
}

// charge sets the version of those orders that were made during their newest candidate, which is the same for all.
func (k *SKUReading) charge(ctx context.Context, evidence RoundEvidence, orders []versionSearch) error {
	round := orders[0].newest()
	if fit, err := k.ordersFit(ctx, evidence, round); err != nil || !fit {
		return err
	}

	ids := make([]string, len(orders))
	for i, o := range orders {
		ids[i] = o.ReservationID
	}

	claimed, err := evidence.ClaimedInRound(ctx, k.idOf(round), ids)
	if err != nil {
		return err
	}

	slices.Sort(claimed)
	for _, o := range orders {
		if _, found := slices.BinarySearch(claimed, o.ReservationID); found {
			o.Version = round.Number
		}
	}

	return nil
}

// ordersFit reports whether the round has a unit for each order that may be charged to it. Otherwise a wrong guess would
// invent an oversale. It counts once per reading, not once per page.
func (k *SKUReading) ordersFit(ctx context.Context, evidence RoundEvidence, round Version) (bool, error) {
	if fit, counted := k.fittingRounds[round.Number]; counted {
		return fit, nil
	}

	orders, err := evidence.OrdersInRound(ctx, k.idOf(round))
	if err != nil {
		return false, err
	}

	if k.fittingRounds == nil {
		k.fittingRounds = map[int64]bool{}
	}
	k.fittingRounds[round.Number] = orders <= Facts(round).Quota

	return k.fittingRounds[round.Number], nil
}

func (k *SKUReading) idOf(v Version) reservation.VersionID {
	return k.SKU.Scope(v, reservation.Bucket{}).VersionID()
}

// UnplacedOrders lists the untraced orders that may belong to the version, and whose claims only an operator can complete.
// mayBeLater reports whether any of them may also belong to a later version.
func (c *Counter) UnplacedOrders(ctx context.Context, sku SKU, version int64) (unplaced []Order, mayBeLater bool, _ error) {
	orders, err := c.Orders.Freeze(ctx)
	if err != nil {
		return nil, false, err
	}
	defer orders.Close()

	if err := orders.Fix(ctx); err != nil {
		return nil, false, err
	}

	k := NewReading(sku)
	isVersion := func(v Version) bool { return v.Number == version }
	isLater := func(v Version) bool { return v.Number > version }

	err = orders.Walk(ctx, c.versionlessWalk(sku), func(page []Order) error {
		if err := c.FindVersions(ctx, k, page); err != nil {
			return err
		}

		for _, o := range page {
			hasClaim := !o.ClaimedAt.IsZero()
			if hasClaim && k.unversioned(o) && slices.ContainsFunc(k.begun(o), isVersion) {
				unplaced = append(unplaced, o)
				mayBeLater = mayBeLater || slices.ContainsFunc(k.begun(o), isLater)
			}
		}

		return nil
	})

	return unplaced, mayBeLater, err
}

func (c *Counter) versionlessWalk(sku SKU) OrderWalk {
	return OrderWalk{ActivityID: sku.ActivityID, SKUID: sku.SKUID, Versions: []int64{}, Versionless: true, Limit: c.batch()}
}
