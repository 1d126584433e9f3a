package reconcile

import "fmt"

const notMadeSold = "not applicable: no row of the view seckill.stock_evidence says where the counter of sold units is"

// mismatchedSold finds counters that disagree with the orders. A shop may or may not give a cancelled order's
// stock back, so any value between the active orders and all orders is right. So is a difference that is booked.
func mismatchedSold(k *skuReading) []contradiction {
	var out []contradiction
	for version, sold := range k.Sold {
		at := k.first(version)
		if at == nil {
			continue
		}
		counter, n := sold.Counter, sold.Orders
		corrections := at.Version.Booked.Difference
		least, most := n.Active+min(corrections, 0), max(n.Active+n.Cancelled+n.Unknown, n.Active+n.Unknown+corrections)
		c := contradiction{
			check: CheckSoldMismatch, scope: at.Scope,
			pg: map[string]any{"total": counter.Total, "sold": counter.Sold, "active": n.Active, "cancelled": n.Cancelled, "unknown_status": n.Unknown},
		}
		says := fmt.Sprintf("the counter says %d of %d units sold, and version %d has %d active and %d other orders", counter.Sold, counter.Total,
			counter.Version, n.Active, n.Cancelled+n.Unknown)
		switch {
		case counter.Sold < least:
			c.cause, c.lo, c.hi = "below", counter.Sold-least, counter.Sold-least
			c.message = fmt.Sprintf("%s: %d orders were not deducted, and their units can be sold again", says, least-counter.Sold)
		case counter.Sold > most && !at.Closed(): // a closed sale's orders may be archived
			c.cause, c.lo, c.hi = "above", counter.Sold-most, counter.Sold-most
			c.message = fmt.Sprintf("%s: %d sold units have no visible order", says, counter.Sold-most)
		case counter.Sold > counter.Total:
			c.cause, c.lo, c.hi = "beyond_total", counter.Sold-counter.Total, counter.Sold-counter.Total
			c.message = says + ": more than there are"
		default:
			continue
		}
		if c.cause != "beyond_total" && counter.Sold <= counter.Total {
			k.leaveToReselling(&c, at.Version)
		}
		out = append(out, c)
	}
	return out
}

// first returns the first bucket of a version that was counted in this round.
func (k *skuReading) first(version int64) *scopeReading {
	for _, s := range k.Scopes {
		if s.Scope.Version == version && s.Full && s.Counted && !s.Failed() {
			return s
		}
	}
	return nil
}

func (k *skuReading) soldCompared() bool {
	for version := range k.Sold {
		if k.first(version) != nil {
			return true
		}
	}
	return false
}

// sales are the active orders of some versions, and the units that they have for them.
type sales struct {
	active, units int64
	first         int64 // the oldest of the versions
	regained      int64 // added by the shop to rolled versions for late payments, and not yet given up by a later one
}

// moveBack counts regained units as far as the shop has lowered a later version's total. Withheld units do not qualify:
// the shop counts them as sold.
func (s *sales) moveBack(lowered int64) {
	moved := max(min(s.regained, lowered), 0)
	s.regained -= moved
	s.units += moved
}

// oversoldVersions finds versions with more active orders than units. Versions that rolls have joined count as one,
// since an order that is paid after a roll needs a unit that its successor was given. The finding goes to the last of
// them that was counted, where stock can still be added.
func oversoldVersions(k *skuReading) (out []contradiction) {
	before := map[int64]sales{} // by the version that was rolled to
	for _, v := range k.SKU.Versions {
		own, at := k.salesOf(v)
		if at == nil {
			continue
		}
		joined, rolled := before[v.Number]
		// An earlier version's spare units excuse nothing: their orders may be archived.
		if !rolled || own.active > own.units && joined.active < joined.units {
			joined = sales{first: v.Number}
		}
		joined.active += own.active
		if v.Kept != nil && k.hasCounted(v.Successor) {
			kept := max(*v.Kept-k.stillWithheld(v), 0)
			joined.units += kept
			joined.moveBack(v.Booked.Followed)
			joined.regained += max(min(own.active, k.shopUnits(v))-kept, 0)
			before[v.Successor] = joined
			continue
		}
		joined.units += own.units
		restored := own.units - k.total(v) // already counted by unitsFor
		noLongerWithheld := max(v.Booked.Withheld-k.stillWithheld(v), 0)
		joined.moveBack(v.Booked.Followed - max(restored-noLongerWithheld, 0))
		switch {
		case joined.active <= joined.units:
		case joined.first == v.Number:
			out = append(out, joined.oversold(at, fmt.Sprintf("version %d, which has", v.Number)))
		default:
			out = append(out, joined.oversold(at, fmt.Sprintf("versions %d to %d, which rolls have joined and which have", joined.first, v.Number)))
		}
	}
	return out
}

func (k *skuReading) hasCounted(version int64) bool {
	for _, v := range k.SKU.Versions {
		if v.Number == version {
			_, at := k.salesOf(v)
			return at != nil
		}
	}
	return false
}

// salesOf also returns the bucket that sold most beyond its part, or nil unless every bucket was counted or is abandoned.
func (k *skuReading) salesOf(v Version) (own sales, at *scopeReading) {
	counted := int64(0)
	for _, b := range v.Buckets {
		s := k.ByName[k.SKU.Scope(v, b)]
		if s != nil && s.Abandoned {
			counted++
			own.active += k.Orders[s.Scope].Active
			continue
		}
		if s == nil || !s.Full || !s.Counted || s.Failed() {
			continue
		}
		counted++
		own.active += s.Active
		if at == nil || s.Active-k.expected(v, b) > at.Active-k.expected(v, at.Bucket) {
			at = s
		}
	}
	if own.units = k.unitsFor(v); counted != v.Count {
		return own, nil
	}
	return own, at
}

// unitsFor is how many active orders the version may have. Units that were taken out count if the shop has them, as
// when a refunded order is active again.
func (k *skuReading) unitsFor(v Version) int64 {
	units := k.total(v)
	return max(units, min(units+v.Booked.Withheld+v.Booked.Followed, k.shopUnits(v)))
}

// shopUnits is how many active orders the shop's stock table allows the version, or 0 if it has no row.
func (k *skuReading) shopUnits(v Version) int64 {
	return k.Sold[v.Number].Counter.Total - k.soldWithoutOrder(v)
}

// stillWithheld is the withheld units that the shop has not given back to an order, such as those sold offline.
func (k *skuReading) stillWithheld(v Version) int64 {
	return min(max(v.Booked.Withheld, 0), k.soldWithoutOrder(v)) // 0.3.0 could store a negative number
}

func (k *skuReading) soldWithoutOrder(v Version) int64 {
	shop := k.Sold[v.Number]
	return max(shop.Counter.Sold-shop.Orders.Active, 0)
}

func (s *sales) oversold(at *scopeReading, of string) contradiction {
	return contradiction{
		check: CheckOversold, scope: at.Scope, cause: "active", lo: s.active - s.units, hi: s.active - s.units,
		message: fmt.Sprintf("%d active orders of %s %d units", s.active, of, s.units),
		pg:      map[string]any{"active": s.active, "allocated": s.units},
	}
}
