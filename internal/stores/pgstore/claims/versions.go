package claims

import (
	"context"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// Versions reads a SKU's registered versions, the newest first, with their bucket counts and retention times.
func Versions(ctx context.Context, db Querier, activityID, skuID string) ([]reservation.Version, error) {
	rows, err := db.Query(ctx, `SELECT version, buckets, retention_until FROM seckill.sku_versions($1, $2)`, activityID, skuID)
	if err != nil {
		return nil, err
	}
	return pgx.CollectRows(rows, func(row pgx.CollectableRow) (v reservation.Version, _ error) {
		v.ActivityID, v.SKUID = activityID, skuID
		err := row.Scan(&v.Version, &v.Buckets, &v.RetentionUntil)
		return v, err
	})
}
