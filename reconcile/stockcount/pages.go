package stockcount

import "iter"

// pageUnits bounds the orders that one page counts, and so how long its replies take.
const pageUnits = 1_000_000

// Pages cuts sales whose orders are to be counted into pages of at most so many. A page also ends before it exceeds
// [pageUnits], so a large sale is counted alone.
func Pages[T any](all []T, most int, unitsOf func(T) int64) iter.Seq[[]T] {
	return func(yield func([]T) bool) {
		for rest := all; len(rest) > 0; {
			n, units := 1, unitsOf(rest[0])
			for ; n < min(most, len(rest)); n++ {
				if units += unitsOf(rest[n]); units > pageUnits {
					break
				}
			}
			if !yield(rest[:n]) {
				return
			}
			rest = rest[n:]
		}
	}
}
