package allocator

import (
	"context"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reservation"
)

// LostAdjustments returns the stock adjustments that Redis has applied and a failover or restore of PostgreSQL has removed
// from the journal. It returns none unless they explain the buckets' difference from the journal exactly.
func (rd *Reader) LostAdjustments(ctx context.Context, books transfer.Books) ([]transfer.Transfer, error) {
	if usable := books.Check() == nil; !usable || books.Difference() == 0 {
		return nil, nil // the caller reports unusable books
	}

	var buckets []reservation.Scope
	for _, b := range books.Version.Buckets {
		buckets = append(buckets, books.Version.Key.Scope(b.ID))
	}

	applied, err := rd.redis.LabelledAdjustments(ctx, buckets)

	return lostAdjustments(books.Version, applied, books.Difference()), err
}

// lostAdjustments picks the newest adjustments without a journal row that add up to the difference. Older ones may be obsolete,
// because a recount or an import has replaced the stock since.
func lostAdjustments(v transfer.Version, applied []transfer.Transfer, difference int64) []transfer.Transfer {
	journalled := map[string]bool{}
	for _, t := range v.Transfers {
		journalled[t.ID] = true
	}

	rows := slices.DeleteFunc(applied, func(t transfer.Transfer) bool { return journalled[t.ID] })
	slices.SortFunc(rows, func(x, y transfer.Transfer) int { return strings.Compare(x.ID, y.ID) }) // ids sort by time

	for ; len(rows) > 0; rows = rows[1:] {
		if transfer.Supplied(rows) == difference {
			return rows
		}
	}

	return nil
}
