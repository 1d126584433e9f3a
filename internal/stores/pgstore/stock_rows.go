package pgstore

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/ledger"
	"github.com/seckill/reconciler/reservation"
)

// StockRows lists the versions that seckill.stock_evidence has a row for, in some activities. Without that view
// there are none.
func (s *Store) StockRows(ctx context.Context, activityIDs ...string) ([]reservation.VersionID, error) {
	return s.stockRows(ctx, `activity_version::bigint`, activityIDs)
}

// stockRows lists each row under the version that an SQL expression gives it.
func (s *Store) stockRows(ctx context.Context, version string, activityIDs []string) ([]reservation.VersionID, error) {
	const action = "list the rows of seckill.stock_evidence"
	view, err := describeStockView(ctx, s.pool)
	if err != nil || !view.exists {
		return nil, failed(action, err)
	}

	return collect(ctx, s, action, pgx.RowToStructByPos[reservation.VersionID], `
		SELECT DISTINCT activity_id COLLATE "C", sku_id COLLATE "C", `+version+`
		FROM `+view.where(view.activity.equalsAny("$1::text[]"))+` AS e
		WHERE (sku_id, `+version+`, total, sold) IS NOT NULL`,
		slices.Compact(slices.Sorted(slices.Values(activityIDs))))
}

// SharingRow returns the versions whose orders draw on the same stock row as those of v, including v.
func (s *Store) SharingRow(ctx context.Context, v reservation.VersionID) ([]reservation.VersionID, error) {
	chains, err := chainsOf(ctx, s.pool, []reservation.VersionID{v}, ledger.Chain.MayShareRow)
	joined := chains[v]
	if err != nil || !joined.SharesRow() {
		return []reservation.VersionID{v}, failed("count the orders of rolled versions", err)
	}
	versions := slices.Repeat([]reservation.VersionID{v}, len(joined))
	for i, version := range joined {
		versions[i].Version = version.Number
	}
	return versions, nil
}

// FreeStock returns the unsold units of a stock row, and those of the reservations that have no claim yet. Both come
// from one snapshot, so an order that commits meanwhile is not counted on both sides.
func (s *Store) FreeStock(ctx context.Context, row reservation.VersionID, ids []string) (free int64, unclaimed []string, _ error) {
	action := "read the shop's free stock of " + row.String()
	view, err := describeStockView(ctx, s.pool)
	if err != nil {
		return 0, nil, failed(action, err)
	}

	err = s.pool.QueryRow(ctx, `
		SELECT (SELECT greatest(sum(total) - sum(sold), 0)::bigint FROM `+view.ofVersion()+`),
		       ARRAY(SELECT unnest($4::text[]) COLLATE "C"
		             EXCEPT SELECT reservation_id FROM seckill.reservation_claim WHERE reservation_id = ANY ($4))`,
		versionArgs(row, ids)...).Scan(&free, &unclaimed)
	return free, unclaimed, failed(action, err)
}

// LackingStockRows returns those of the versions whose row is missing from seckill.stock_evidence although other SKUs
// of their activity have theirs. The shop then probably rejects all their buyers.
func (s *Store) LackingStockRows(ctx context.Context, versions []reservation.VersionID) ([]reservation.VersionID, error) {
	if len(versions) == 0 {
		return nil, nil
	}
	activities := make([]string, len(versions))
	for i, v := range versions {
		activities[i] = v.ActivityID
	}
	// A view that follows the registry shows a row under a version only once that is created. -1 stands for any version.
	rows, err := s.stockRows(ctx, `CASE WHEN `+viewFollowsRegistry+` THEN -1 ELSE activity_version::bigint END`, activities)
	if err != nil {
		return nil, err
	}
	var lacking []reservation.VersionID
	for _, v := range lackingRows(versions, rows) {
		sharing, err := s.SharingRow(ctx, v)
		if err != nil {
			return nil, err
		}
		if len(sharing) == 1 {
			lacking = append(lacking, v)
		}
	}
	return lacking, nil
}

// lackingRows allows for views that omit a whole activity, and for those with one row per SKU whatever its version.
func lackingRows(versions, rows []reservation.VersionID) []reservation.VersionID {
	const anyVersion = -1
	shown := map[reservation.VersionID]bool{} // an empty SKU stands for any
	for _, row := range rows {
		for _, sku := range []string{row.SKUID, ""} {
			shown[reservation.VersionID{ActivityID: row.ActivityID, SKUID: sku, Version: row.Version}] = true
			shown[reservation.VersionID{ActivityID: row.ActivityID, SKUID: sku, Version: anyVersion}] = true
		}
	}
	onlyOthersHave := func(v reservation.VersionID, number int64) bool {
		return shown[reservation.VersionID{ActivityID: v.ActivityID, Version: number}] &&
			!shown[reservation.VersionID{ActivityID: v.ActivityID, SKUID: v.SKUID, Version: number}]
	}
	return slices.DeleteFunc(slices.Clone(versions), func(v reservation.VersionID) bool {
		return !onlyOthersHave(v, v.Version) && !onlyOthersHave(v, anyVersion)
	})
}
