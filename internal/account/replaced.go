package account

import (
	"slices"
	"time"
)

// currentSince says when each version of an activity became its current one.
type currentSince map[int64]time.Time

// supersedes reports whether a later version was current by the given time.
func (c currentSince) supersedes(version int64, by time.Time) bool {
	for later, since := range c {
		if later > version && !since.After(by) {
			return true
		}
	}
	return false
}

// replaced reports whether a later version took the place of v without a roll, as a corrected SKU list does. A version
// that was on sale needs a successor of the same SKU before its end. Otherwise it was a sale of its own.
func (s *skuReading) replaced(v *version) bool {
	b := v.buckets[0]
	if b.Moved {
		return false
	}
	stopped := s.sellsUntil(v)
	createdTooLate := !b.Imported && !b.CreatedAt.Before(b.EndsAt)
	neverOnSale := createdTooLate || !stopped.After(b.StartsAt) || s.current.supersedes(v.Version, b.StartsAt)
	next := slices.IndexFunc(s.versions, func(later *version) bool { return later.Version > v.Version })
	if neverOnSale {
		return next >= 0 || s.current.supersedes(v.Version, b.RetentionUntil)
	}
	return next >= 0 && stopped.Before(b.EndsAt) && s.versions[next].buckets[0].CreatedAt.Before(b.EndsAt)
}

// dropIfReplaced takes the units and stock adjustments of a replaced version out of the report, unless one of its units
// is sold, held or unexplained.
func (s *skuReading) dropIfReplaced(sku *SKU, v *version, c *counted) {
	u := &c.Units
	untouched := c.orders() == 0 && u.SoldWithoutOrder == 0 && (u.Left == v.units() || u.Left == Unknown)
	if !untouched || !s.replaced(v) {
		return
	}
	u.Left = sum(u.Left, -v.units())
	u.Offered, u.Added, u.Withdrawn = 0, 0, 0
	sku.Supplies = slices.DeleteFunc(sku.Supplies, func(supply Supply) bool { return supply.Version == v.Version })
}
