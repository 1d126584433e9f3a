package stockcount

import (
	"context"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/reservation"
)

// Placer keeps the versions of orders in their claims.
type Placer interface {
	// HasVersionlessClaims reports whether a SKU has an order whose version is in neither the view nor the claim.
	HasVersionlessClaims(ctx context.Context, activityID, skuID string) (bool, error)
	// PlaceClaims writes a version into those of the claims that have none.
	PlaceClaims(ctx context.Context, reservationIDs []string, activityID, skuID string, version int64) error
}

// PlaceOrders writes the version into the claims of orders that name none, so that it survives the loss of
// their reservations. If only one version was ever open, it is that one. Otherwise Redis must show the
// reservation. A claim is final, so the only guess is [Counter.chargeToNewestRound], which puts no unit on sale.
func (c *Counter) PlaceOrders(ctx context.Context, placer Placer, activityID, skuID string) error {
	if err := c.placeOrders(ctx, placer, activityID, skuID); err != nil {
		return fmt.Errorf("record the versions of the orders of a:%s:s:%s: %w", activityID, skuID, err)
	}
	return nil
}

func (c *Counter) placeOrders(ctx context.Context, placer Placer, activityID, skuID string) error {
	if some, err := placer.HasVersionlessClaims(ctx, activityID, skuID); err != nil || !some {
		return err
	}
	orders, err := c.Orders.Freeze(ctx)
	if err != nil {
		return err
	}
	defer orders.Close()
	// The orders come first: a version that opens later has none among them.
	if err := orders.Fix(ctx); err != nil {
		return err
	}
	k, err := c.openedVersions(ctx, activityID, skuID)
	if err != nil || len(k.SKU.Versions) == 0 {
		return err
	}
	return orders.Walk(ctx, c.versionlessWalk(k.SKU), func(page []Order) error {
		proved, err := c.provedVersions(ctx, k, page)
		if err != nil {
			return err
		}
		for version, ids := range proved {
			if err := placer.PlaceClaims(ctx, ids, activityID, skuID, version); err != nil {
				return err
			}
		}
		return nil
	})
}

// openedVersions returns a reading of the versions that may have sold something. It has none while a version
// that is newer than the oldest registered one waits for its import.
func (c *Counter) openedVersions(ctx context.Context, activityID, skuID string) (*SKUReading, error) {
	skus, err := c.Registry.SKUs(ctx, activityID, skuID)
	if err != nil || len(skus) != 1 {
		return &SKUReading{}, err
	}
	if unregistered := c.Stocks.Unregistered(ctx, skus)[0]; unregistered.Err != nil || len(unregistered.Scopes) > 0 {
		return &SKUReading{}, unregistered.Err
	}
	k := &SKUReading{SKU: skus[0]}
	if err := c.findOtherVersions(ctx, k); err != nil {
		return k, err
	}
	const prepared = "PREPARED"
	k.SKU.Versions = slices.DeleteFunc(slices.Clone(skus[0].Versions), func(v Version) bool {
		scopes := make([]reservation.Scope, len(v.Buckets))
		for i, b := range v.Buckets {
			if b.State != prepared {
				return false
			}
			scopes[i] = skus[0].Scope(v, b)
		}
		// Redis opens a version before the registry notes it.
		return !slices.ContainsFunc(c.Stocks.Stocks(ctx, scopes), func(s StockReply) bool { return s.State != prepared })
	})
	return k, nil
}

// provedVersions groups orders without a version by the version that they belong or are charged to. It leaves out
// those placed by their claim's time, which cannot get lost.
func (c *Counter) provedVersions(ctx context.Context, k *SKUReading, orders []Order) (map[int64][]string, error) {
	proved := map[int64][]string{}
	if k.hasOneVersion() {
		only := k.SKU.Versions[0].Number
		for _, o := range orders {
			if o.Version < 0 {
				proved[only] = append(proved[only], o.ReservationID)
			}
		}
		return proved, nil
	}
	open := k.versionsByTime(orders)
	if err := c.versionsByRedis(ctx, k, open); err != nil {
		return nil, err
	}
	for _, o := range open {
		if slices.ContainsFunc(k.SKU.Versions, func(v Version) bool { return v.Number == o.Version }) {
			proved[o.Version] = append(proved[o.Version], o.ReservationID)
		}
	}
	return proved, nil
}

// TaskSample bounds the reservation ids that a task names.
const TaskSample = 20

// Unplaced counts orders of an unknown version that may belong to a scope. They make it incomplete, but its
// other members are still compared and repaired.
type Unplaced struct {
	Orders  int64
	Example string
	// An order is in one task only, that of its newest possible scope.
	InTask int
	Sample []string
}

// NoteUnplaced adds an order to each scope that it may belong to. in returns nil for a scope that is not
// compared.
func (k *SKUReading) NoteUnplaced(o Order, in func(reservation.Scope) *Unplaced) {
	var newest *Unplaced
	for _, v := range k.begun(o) {
		bucket := k.bucketOf(o, v)
		for _, b := range v.Buckets {
			if u := in(k.SKU.Scope(v, b)); u != nil && (b.ID == bucket || !v.registered(bucket)) {
				u.Orders++
				u.Example, newest = o.ReservationID, u
			}
		}
	}
	if newest == nil {
		return
	}
	if newest.InTask++; len(newest.Sample) < TaskSample {
		newest.Sample = append(newest.Sample, o.ReservationID)
	}
}
