package claims

import (
	"context"
	"errors"
	"time"

	"github.com/jackc/pgx/v5"
)

// SKU names a SKU of an activity.
type SKU struct{ ActivityID, SKUID string }

// Version is a registered version of a SKU.
type Version struct {
	Number, Buckets int64
	RetentionUntil  time.Time
	Expired         bool
	Drained         []int64 // the closed or ended buckets that can get no further order, in ascending order
}

// ErrCannotTell means that the server is a standby.
var ErrCannotTell = errors.New("this PostgreSQL cannot tell which sales are over")

// SaleVersions reads the versions of each SKU, the newest first. A SKU without any is not registered.
func SaleVersions(ctx context.Context, db Querier, skus []SKU) (map[SKU][]Version, error) {
	versions, rows, err := readVersions(ctx, db, skus, `
		SELECT activity_id, sku_id, version, buckets, retention_until, expired, drained_buckets FROM seckill.sale_versions($1::text[], $2::text[])`)
	if err == nil && rows == 0 {
		return nil, ErrCannotTell
	}
	return versions, err
}

// SKUVersions is what is left of [SaleVersions] after [ErrCannotTell]. Versions may be missing, and none is expired or drained.
func SKUVersions(ctx context.Context, db Querier, skus []SKU) (map[SKU][]Version, error) {
	versions, _, err := readVersions(ctx, db, skus, `
		SELECT w.activity, w.sku, v.version, v.buckets, v.retention_until, false, '{}'::bigint[]
		FROM unnest($1::text[], $2::text[]) AS w (activity, sku) CROSS JOIN LATERAL seckill.sku_versions(w.activity, w.sku) AS v
		ORDER BY v.version DESC`)
	return versions, err
}

func readVersions(ctx context.Context, db Querier, skus []SKU, sql string) (_ map[SKU][]Version, rowCount int64, _ error) {
	activityIDs, skuIDs := make([]string, len(skus)), make([]string, len(skus))
	for i, sku := range skus {
		activityIDs[i], skuIDs[i] = sku.ActivityID, sku.SKUID
	}
	rows, err := db.Query(ctx, sql, activityIDs, skuIDs)
	if err != nil {
		return nil, 0, err
	}
	versions := map[SKU][]Version{}
	var sku SKU
	var number, buckets *int64
	var until *time.Time
	var expired *bool
	var drained []int64
	tag, err := pgx.ForEachRow(rows, []any{&sku.ActivityID, &sku.SKUID, &number, &buckets, &until, &expired, &drained}, func() error {
		if number != nil {
			versions[sku] = append(versions[sku], Version{*number, *buckets, *until, *expired, drained})
		}
		return nil
	})
	if err != nil {
		return nil, 0, err
	}
	return versions, tag.RowsAffected(), nil
}
