package pgstore

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// StockRows lists the versions that seckill.stock_evidence has a row for, in some activities. Without that view
// there are none.
func (s *Store) StockRows(ctx context.Context, activityIDs ...string) ([]reservation.VersionID, error) {
	const action = "list the rows of seckill.stock_evidence"
	var hasView bool
	if err := s.pool.QueryRow(ctx, `SELECT to_regclass('seckill.stock_evidence') IS NOT NULL`).Scan(&hasView); err != nil || !hasView {
		return nil, failed(action, err)
	}
	return collect(ctx, s, action, pgx.RowToStructByPos[reservation.VersionID], `
		SELECT DISTINCT activity_id, sku_id, activity_version::bigint FROM seckill.stock_evidence
		WHERE activity_id = ANY ($1::text[]) AND (sku_id, activity_version, total, sold) IS NOT NULL`,
		slices.Compact(slices.Sorted(slices.Values(activityIDs))))
}

// FreeStock returns the unsold units of a stock row, and those of the reservations that have no claim yet. Both come
// from one snapshot, so an order that commits meanwhile is not counted on both sides.
func (s *Store) FreeStock(ctx context.Context, row reservation.VersionID, ids []string) (free int64, unclaimed []string, _ error) {
	err := s.pool.QueryRow(ctx, `
		SELECT (SELECT greatest(sum(total) - sum(sold), 0)::bigint FROM seckill.stock_evidence WHERE `+ofVersion+`),
		       ARRAY(SELECT unnest($4::text[]) COLLATE "C"
		             EXCEPT SELECT reservation_id FROM seckill.reservation_claim WHERE reservation_id = ANY ($4))`,
		versionArgs(row, ids)...).Scan(&free, &unclaimed)
	return free, unclaimed, failed("read the shop's free stock of "+row.String(), err)
}
