package allocator

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/internal/transfer"
)

// LostAdjustments returns the stock adjustments that Redis has applied and a PostgreSQL restore has removed from the
// journal. It returns none unless the buckets have a surplus that they explain exactly. Only then does it scan Redis.
func (rd *Reader) LostAdjustments(ctx context.Context, books transfer.Books) ([]transfer.Transfer, error) {
	if usable := books.Check() == nil; !usable || books.Difference() <= 0 {
		return nil, nil // the caller reports unusable books
	}
	markers, err := rd.redis.FindTransferMarkers(ctx, books.Version.Key)
	if errors.Is(err, redisstore.ErrNoScan) {
		return nil, nil
	}
	return lostAdjustments(books.Version, markers, books.Difference()), err
}

// lostAdjustments picks the newest markers without a journal row that add up to the surplus. Older ones may be obsolete,
// because a recount or an import has replaced the stock since. A marker in two buckets belongs to a transfer.
func lostAdjustments(v transfer.Version, markers map[int64]map[string]transfer.Marker, surplus int64) (rows []transfer.Transfer) {
	sides := map[string][]transfer.Transfer{}
	for bucket, byID := range markers {
		for id, m := range byID {
			row := transfer.Transfer{ID: id, Key: v.Key, Donor: transfer.Shop, Receiver: bucket, Amount: m.Amount, Booked: m.Amount, State: transfer.Done}
			if m.Leg == transfer.LegOut {
				row.Donor, row.Receiver = bucket, transfer.Shop
			}
			sides[id] = append(sides[id], row)
		}
	}
	for _, known := range v.Transfers {
		delete(sides, known.ID)
	}
	for _, id := range slices.Sorted(maps.Keys(sides)) { // ids sort by time
		if row := sides[id][0]; len(sides[id]) == 1 && row.Amount > 0 {
			rows = append(rows, row)
		}
	}
	for ; len(rows) > 0; rows = rows[1:] {
		if transfer.Supplied(rows) == surplus {
			return rows
		}
	}
	return nil
}
