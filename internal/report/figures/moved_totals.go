package figures

import (
	"github.com/seckill/reconciler/internal/stores/pgstore"
)

// wasRolledTwice reports whether a roll has divided both the row of the bucket's version and that of its successor.
func (s Stock) wasRolledTwice(bucket pgstore.RegisteredScope) bool {
	_, own := s.Kept[bucket.Scope.Version]
	_, successors := s.Kept[bucket.Successor]

	return own && successors
}

// countMovedTotalsOnce finds the units of cancelled orders that the shop has moved to a later row by hand. The next roll
// takes them for a delivery, although their old version still counts them.
//
// Suppose version 1 has kept 10 units, of which cancelled orders hold 5, and its row's total has fallen to 5. If the roll of
// version 2 has found a surplus of 5, those are the same units: they were carried, and not added.
func (s Stock) countMovedTotalsOnce(versions []Counted, shares []Share) {
	for i, v := range versions {
		first := v.Buckets[0]
		row, hasRow := s.Rows[first.Scope.VersionID()]
		if !hasRow || !s.wasRolledTwice(first) {
			continue
		}

		old := &shares[i].Units
		leftTheRow := Count(s.Kept[first.Scope.Version] - row.Total)
		toFind := min(leftTheRow, old.HeldByCancelled)

		for later := i + 1; later < len(shares) && shares[later].Rolled && toFind > 0; later++ {
			units := min(toFind, shares[later].Surplus)
			shares[later].carrySurplus(old, units)
			toFind -= units
		}
	}
}

// carrySurplus relabels part of the share's surplus as carried from an older version.
func (s *Share) carrySurplus(from *Units, units Count) {
	from.Offered -= units
	from.HeldByCancelled -= units

	s.Surplus -= units
	s.Units.Added -= units
	s.Units.Offered += units
}
