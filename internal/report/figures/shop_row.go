package figures

import (
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reservation"
)

// rowHistory is what the earlier versions that share a version's stock row account for in it. It is zero for a row of its own.
type rowHistory struct {
	sold  Count                // with or without an order
	total Count                // the part of the row's total that has stayed with them
	row   *pgstore.ShopCounter // if the stock view shows the row under one of them

	uncounted bool // the row may have more sales, such as those of an earlier round
}

// sharesRow reports whether a rolled version draws on the same stock row as its successor.
func (s Stock) sharesRow(version int64) bool { return s.Rolls[version].Layout == ledger.SharedLayout }

// rowOf returns a version's stock row, with the earlier versions' sales taken out of its counter.
func (s Stock) rowOf(id reservation.VersionID, earlier rowHistory) (row pgstore.ShopCounter, found bool) {
	row, found = s.Rows[id]
	if !found && earlier.row != nil {
		row = *earlier.row
		found = true
	}

	row.Sold -= int64(earlier.sold)

	return row, found
}

// historyAfter adds a rolled version to the history of its row. u is its units before it hands any over.
func (s Stock) historyAfter(earlier rowHistory, v Counted, u Units, successor pgstore.RegisteredScope) rowHistory {
	id := v.Buckets[0].Scope.VersionID()
	if !s.sharesRow(id.Version) {
		return rowHistory{}
	}

	carried, repaid := s.adjusted(successor.Scope.Version, transfer.Carried)
	offeredNext := Count(successor.Total) + carried - repaid

	earlier.sold += max(u.Sold, 0) + u.SoldWithoutOrder
	earlier.total += u.Total() - offeredNext
	if row, found := s.Rows[id]; found {
		earlier.row = &row
	}

	return earlier
}

// followedSales is how many of a version's followed units were sold without an order.
//
// Without reselling, nothing is withheld: Redis follows the shop's row, whether its total fell or its counter rose. Suppose
// a sale of 100 units with 20 orders has lost 5 that way. With the row 100/25 (total/sold), staff have sold them, and the
// sale's total is still 100. With the row 95/20, they were withdrawn. They also count as withdrawn if the row has
// served an earlier round, because its counter then proves nothing.
func (s Stock) followedSales(v Counted, u Units, earlier rowHistory) Count {
	if earlier.uncounted {
		return 0
	}

	id := v.Buckets[0].Scope.VersionID()
	row, hasRow := s.rowOf(id, earlier)
	explained := u.Sold + u.SoldWithoutOrder

	var withoutOrder Count
	switch closing := s.Rolls[id.Version].ClosingRow; {
	case closing != nil:
		// Since the roll, the row may be gone or count later versions too, so the roll's reading decides. Orders that were
		// cancelled later are still in that counter. They do not pass for sales, because the total must have the units too.
		inCounter := Count(closing.Sold) - earlier.sold - explained
		inTotal := Count(closing.Total) - earlier.total - u.Total()
		withoutOrder = min(inCounter, inTotal)
	case hasRow:
		withoutOrder = Count(row.Sold) - explained
	}

	raised, lowered := s.adjusted(id.Version, transfer.Followed)
	sales := min(withoutOrder, lowered-raised)

	return max(sales, 0)
}
