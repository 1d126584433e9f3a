package stockcount

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// Acceptance is a finding that an operator has accepted. It counts only while a reconciliation finds the same facts.
type Acceptance struct {
	Check   string
	Scope   reservation.Scope
	Subject string             // a reservation, a request, or the scope's tag
	Facts   string             // tells this difference from every other one of its check and subject
	Status  reservation.Status // of the reservation, where the difference is about its orders
	// OrderActivityID and OrderSKUID are what an edited order names now. They are empty for other differences.
	OrderActivityID, OrderSKUID string

	Message    string // of the finding
	By, Reason string
	At         time.Time
}

// IsEdit reports whether it is about an order that staff have edited.
func (a Acceptance) IsEdit() bool { return a.Check == reservation.CauseOrderScopeMismatch }

// Covers reports whether it is about a reservation's claim and orders, and those are still the same.
func (a Acceptance) Covers(record reservation.Record) bool {
	if a.IsEdit() {
		return a.Facts == record.OwnerDigest()
	}
	return a.Facts == record.Digest()
}

// acceptedUnit is how a scope counts a reservation whose orders an operator has accepted as they are. Its orders no
// longer say whether it holds a unit there: Redis does.
type acceptedUnit struct {
	active, inactive bool // the scope's count has such an order of it
	owed             bool // it is at home here, and its edited order is active: it needs a unit even without a hash
}

// noteAccepted finds the accepted reservations of the counted SKUs whose records are still the same.
func (c *count) noteAccepted(ctx context.Context) error {
	var all []Acceptance
	for _, k := range c.skus {
		all = append(all, k.SKU.SKU.Accepted...)
	}
	all = slices.DeleteFunc(all, func(a Acceptance) bool { return reservation.ValidateID(a.Subject) != nil })
	for page := range slices.Chunk(all, c.batch()) {
		ids := make([]string, len(page))
		for i, a := range page {
			ids[i] = a.Subject
		}
		records, err := c.orders.Records(ctx, ids)
		if err != nil {
			return err
		}
		for _, a := range page {
			if a.Covers(records[a.Subject]) {
				c.accepted[a.Subject] = a
			}
		}
	}
	return nil
}

// countAccepted corrects the scopes' counts by the accepted reservations, each by no more than its own unit.
func (c *count) countAccepted(ctx context.Context) error {
	for ids := range slices.Chunk(slices.Sorted(maps.Keys(c.accepted)), c.batch()) {
		orders, err := c.orders.Match(ctx, ids)
		if err != nil {
			return err
		}
		units := c.acceptedUnits(ctx, ids, orders)
		refs := slices.DeleteFunc(slices.Collect(maps.Keys(units)), func(ref reservation.Ref) bool {
			return c.scopes[ref.Scope] == nil || c.acceptedInExpiry[ref] // a member counts once, whatever its orders say
		})
		for i, reply := range c.Stocks.Held(ctx, refs) {
			c.scopes[refs[i].Scope].addAccepted(units[refs[i]], reply)
		}
	}
	return nil
}

// acceptedUnits lists each reservation in its own scope, and in those that its orders are counted in.
func (c *count) acceptedUnits(ctx context.Context, ids []string, orders []Order) map[reservation.Ref]acceptedUnit {
	units := map[reservation.Ref]acceptedUnit{}
	for _, id := range ids {
		units[reservation.Ref{Scope: c.accepted[id].Scope, ID: id}] = acceptedUnit{}
	}
	for _, o := range orders {
		if a := c.accepted[o.ReservationID]; a.IsEdit() && o.Status == OrderActive {
			units[reservation.Ref{Scope: a.Scope, ID: a.Subject}] = acceptedUnit{owed: true}
		}
	}
	for _, k := range c.skus {
		own := slices.DeleteFunc(slices.Clone(orders), func(o Order) bool { return o.ActivityID != k.walk.ActivityID || o.SKUID != k.walk.SKUID })
		if err := c.findVersions(ctx, k.SKU, own); err != nil {
			k.fail(err)
			continue
		}
		for _, o := range own {
			if owner, _ := k.SKU.OwnerOf(o); owner != nil {
				ref := reservation.Ref{Scope: owner.Scope, ID: o.ReservationID}
				units[ref] = units[ref].with(o)
			}
		}
	}
	return units
}

func (u acceptedUnit) with(o Order) acceptedUnit {
	u.active, u.inactive = u.active || o.Status == OrderActive, u.inactive || o.Status != OrderActive
	return u
}

func (t *tally) addAccepted(u acceptedUnit, reply HeldReply) {
	if reply.Err != nil {
		t.reading.Fail(SourceRedis, reply.Err.Error())
		return
	}
	if reply.Held || u.owed {
		t.accepted++
	}
	if u.active || u.inactive && reply.Held {
		t.accepted--
	}
	t.released = t.released || !reply.Held
}
