package counting

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// Offer sets what Redis offers of a version against what the shop's row has free.
//
// Available units change with every buyer, and cannot be read at the instant of the shop's row. So the offer is worked
// out from what stands still: the version's units, less those that orders hold in the snapshot of that row. Orders
// that have lost their unit are left to the count.
type Offer struct {
	Units  int64 // of the version in Redis, with all supplies
	Booked Booked

	Total, Sold, Active int64 // of the shop, in one snapshot

	Holding   int64           // units of cancelled orders
	Elsewhere int64           // other reserved units that no active order of the version and no undecided reservation holds, and lost ones
	Accepted  int64           // units of orders that staff have moved away, less the orders that they have moved here
	Lacking   int64           // orders that hold no unit, as far as the count shows
	OnSale    int64           // available units, and those of reservations without an order
	Coming    map[int64]int64 // by bucket: reserved units that may come free
}

// Difference is the shop's counter minus its active orders.
func (o Offer) Difference() int64 { return o.Sold - o.Active }

// Free is what the shop can still deliver. A counter below the orders is not believed.
func (o Offer) Free() int64 { return o.Total - max(o.Sold, o.Active) }

// unsold is what Redis offers once all cancelled orders have given their units back.
func (o Offer) unsold() int64 { return o.Units - o.Active - o.Elsewhere - o.Accepted }

// Offered is what Redis offers now.
func (o Offer) Offered() int64 { return o.unsold() - o.Holding }

// TooMany is how many units Redis offers that the shop would refuse.
func (o Offer) TooMany() int64 { return max(min(o.Offered()-max(o.Free(), 0), o.OnSale), 0) }

// TooManyAfterReturns is [Offer.TooMany] with the units of cancelled orders on sale again.
func (o Offer) TooManyAfterReturns() int64 {
	return max(min(o.unsold()-max(o.Free(), 0), o.OnSale+o.Holding), 0)
}

// TooFew is how many units of the shop's total Redis was never given, as far as the shop has them free. With returns
// on, the units of cancelled orders and withheld ones come back by themselves.
func (o Offer) TooFew(returns bool) int64 {
	notGiven := o.Total - o.Units + o.Accepted
	if returns {
		return max(min(notGiven-o.Booked.Withheld, o.Free()-o.unsold()), 0)
	}
	notGiven -= min(o.Booked.Withheld, max(o.Difference(), 0))
	return max(min(notGiven, o.Free()-o.Offered()), 0)
}

// MayBookUnasked reports whether the daemon books a difference by itself: one that shrinks, or a counter that is at
// most 5 units or 1 % of the total above the orders.
func MayBookUnasked(difference, booked, total int64) bool {
	return difference >= min(booked, 0) && difference <= max(booked, 5, total/100)
}

// Offer returns the offer of a version that has so many units. It needs the shop's row, and the count of every bucket
// that is not given up.
func (k *SKUReading) Offer(v Version, units int64) (_ Offer, known bool) {
	sold, known := k.Sold[v.Number]
	o := Offer{
		Units: units, Booked: v.Booked, Total: sold.Counter.Total, Sold: sold.Counter.Sold, Active: sold.Orders.Active,
		Holding: sold.Orders.Cancelled, Coming: map[int64]int64{},
	}
	for _, b := range v.Buckets {
		s := k.ByName[k.SKU.Scope(v, b)]
		if s != nil && s.GivenUp { // it offers nothing: its units are with its active orders, or lost
			orders := k.Orders[s.Scope]
			o.Holding -= orders.Cancelled
			o.Elsewhere += s.LostUnits - orders.Active
			o.Coming[b.ID] = 0
			continue
		}
		if s == nil || !s.Counted || s.Failed() || s.Unplaced.Orders > 0 {
			return o, false
		}
		// A bucket may have been counted before the snapshot. Orders that were cancelled since still hold their units.
		o.Holding -= s.Cancelled - s.Holding
		o.Elsewhere += max(s.Deviation(), 0)
		o.Lacking -= min(s.Deviation(), 0)
		o.Accepted += s.Accepted
		undecided := max(s.Stock.Expiry-s.Met, 0)
		o.OnSale += s.Stock.Available + undecided
		o.Coming[b.ID] = undecided + s.Holding
	}
	o.Holding = max(o.Holding, 0)
	return o, known && int64(len(v.Buckets)) == v.Count
}

// ErrNoOffer means that a version cannot be set against the shop's row.
var ErrNoOffer = errors.New("the version cannot be compared with the shop's stock")

// Offer counts one version.
func (c *Counter) Offer(ctx context.Context, id reservation.VersionID) (Offer, error) {
	skus, err := c.Registry.SKUs(ctx, id.ActivityID, id.SKUID)
	if err != nil {
		return Offer{}, err
	}
	for _, sku := range skus {
		if at := slices.IndexFunc(sku.Versions, func(v Version) bool { return v.Number == id.Version }); at >= 0 {
			return c.offerOf(ctx, sku, sku.Versions[at])
		}
	}
	return Offer{}, fmt.Errorf("%w: %s is not registered: see `reconciler scope list`", ErrNoOffer, id)
}

// noteGivenUp marks those scopes of one version that Redis has lost and a person has closed.
func (c *Counter) noteGivenUp(ctx context.Context, k *SKUReading) error {
	if c.Books == nil || !slices.ContainsFunc(k.Scopes, (*ScopeReading).Closed) {
		return nil
	}
	books, err := c.Books(ctx, k.Scopes[0].Scope.VersionID())
	if err != nil {
		return err
	}
	for _, s := range k.Scopes {
		if books.Buckets[s.Bucket.ID].State == transfer.StateGivenUp && books.Check() == nil {
			s.GivenUp, s.LostUnits = true, books.Expected(s.Bucket.ID)
		}
	}
	return nil
}

func (c *Counter) offerOf(ctx context.Context, sku SKU, v Version) (Offer, error) {
	k, units := NewReading(sku), v.Allocated
	for _, b := range v.Buckets {
		k.Add(&ScopeReading{Scope: sku.Scope(v, b), Version: v, Bucket: b})
		units += b.Supplied
	}
	if err := c.noteGivenUp(ctx, k); err != nil {
		return Offer{}, err
	}
	if c.Sold = true; c.ReadAuthority(ctx, k) {
		c.Count(ctx, Ask{SKU: k, Scopes: slices.DeleteFunc(slices.Clone(k.Scopes), func(s *ScopeReading) bool { return s.GivenUp })})
	}
	if at := slices.IndexFunc(k.Scopes, (*ScopeReading).Failed); at >= 0 {
		s := k.Scopes[at]
		return Offer{}, fmt.Errorf("%w: cannot count %s in %s: %s", ErrNoOffer, s.Scope, s.Failures[0].Source, s.Failures[0].Reason)
	}
	if _, has := k.Sold[v.Number]; !has {
		return Offer{}, fmt.Errorf("%w: seckill.stock_evidence does not show it", ErrNoOffer)
	}
	o, known := k.Offer(v, units)
	if !known {
		return Offer{}, fmt.Errorf("%w: not all of its buckets and orders can be counted: run `reconciler reconcile`", ErrNoOffer)
	}
	return o, nil
}
