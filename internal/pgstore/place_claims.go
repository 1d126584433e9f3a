package pgstore

import (
	"context"

	"github.com/jackc/pgx/v5"
)

// HasVersionlessClaims says whether a SKU has an order of which neither the view nor its
// claim names the version. Without a view, or while it is suspended, no order is known.
func (s *Store) HasVersionlessClaims(ctx context.Context, activityID, skuID string) (bool, error) {
	const action = "look for orders without a version"
	var found bool
	if err := s.pool.QueryRow(ctx, `SELECT to_regclass('seckill.order_evidence') IS NOT NULL`).Scan(&found); err != nil || !found {
		return false, failed(action, err)
	}
	err := s.pool.QueryRow(ctx, `SELECT EXISTS (
		SELECT FROM seckill.order_evidence AS o WHERE o.activity_id = $1 AND o.sku_id = $2 AND o.activity_version IS NULL
		AND (SELECT c.outcome = 'ORDER' AND c.activity_version IS NULL FROM seckill.reservation_claim AS c
		     WHERE c.reservation_id = o.reservation_id COLLATE "C"))`, activityID, skuID).Scan(&found)
	if sqlState(err) == stateNoEvidence {
		return false, nil
	}
	return found, failed(action, err)
}

// PlaceClaims writes a version into those claims of a SKU's orders that have none.
func (s *Store) PlaceClaims(ctx context.Context, reservationIDs []string, activityID, skuID string, version int64) error {
	return s.change(ctx, "write the version into claims", func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `SELECT seckill.place_claims($1, $2, $3, $4)`, reservationIDs, activityID, skuID, version)
		return err
	})
}
