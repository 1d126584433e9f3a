package pgstore

import (
	"context"

	"github.com/seckill/reconciler/reservation"
)

// FreeStock returns the unsold units of a stock row, and those of the reservations that have no claim yet. Both come
// from one snapshot, so an order that commits meanwhile is not counted on both sides.
func (s *Store) FreeStock(ctx context.Context, row reservation.VersionID, ids []string) (free int64, unclaimed []string, _ error) {
	action := "read the shop's free stock of " + row.String()
	view, err := describeStockView(ctx, s.pool)
	if err != nil {
		return 0, nil, failed(action, err)
	}

	err = s.pool.QueryRow(ctx, `
		SELECT (SELECT greatest(floor(sum(free)), 0)::bigint FROM `+view.ofVersion()+`),
		       ARRAY(SELECT unnest($4::text[]) COLLATE "C"
		             EXCEPT SELECT reservation_id FROM seckill.reservation_claim WHERE reservation_id = ANY ($4))`,
		versionArgs(row, ids)...).Scan(&free, &unclaimed)
	return free, unclaimed, failed(action, err)
}
