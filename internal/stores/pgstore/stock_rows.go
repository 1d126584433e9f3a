package pgstore

import (
	"context"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/reservation"
)

// StockRows lists the versions that seckill.stock_evidence has a row for, in some activities. Without that view
// there are none.
func (s *Store) StockRows(ctx context.Context, activityIDs ...string) ([]reservation.VersionID, error) {
	free, err := s.stockRows(ctx, `activity_version::bigint`, activityIDs)

	return slices.Collect(maps.Keys(free)), err
}

// AnyVersion is the version of a stock row that serves all of its SKU's, including those yet to be created.
const AnyVersion = -1

// FreeByRow returns the free units of some activities' stock rows, under the version that each serves, or [AnyVersion].
// It is nil without a stock view.
func (s *Store) FreeByRow(ctx context.Context, activityIDs []string) (map[reservation.VersionID]int64, error) {
	return s.stockRows(ctx, servedVersion, activityIDs)
}

// stockRows returns each row's free units under the version that an SQL expression gives it.
func (s *Store) stockRows(ctx context.Context, version string, activityIDs []string) (map[reservation.VersionID]int64, error) {
	const action = "list the rows of seckill.stock_evidence"
	view, err := describeStockView(ctx, s.pool)
	if err != nil || !view.exists {
		return nil, failed(action, err)
	}

	type stockRow struct {
		reservation.VersionID
		Free int64
	}
	rows, err := collect(ctx, s, action, pgx.RowToStructByPos[stockRow], `
		SELECT activity_id COLLATE "C", sku_id COLLATE "C", version, floor(sum(free))::bigint FROM (
			SELECT activity_id, sku_id, `+version+` AS version, total - sold AS free
			FROM `+view.where(view.activity.equalsAny("$1::text[]"))+` AS e
			WHERE (sku_id, total, sold) IS NOT NULL) AS shown
		WHERE version IS NOT NULL GROUP BY 1, 2, 3`,
		slices.Compact(slices.Sorted(slices.Values(activityIDs))))
	if err != nil {
		return nil, err
	}

	free := make(map[reservation.VersionID]int64, len(rows))
	for _, row := range rows {
		free[row.VersionID] = row.Free
	}

	return free, nil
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

// RowShares returns each version's part of a stock row that may also count earlier versions. It omits the other versions,
// and counts no orders for them.
func (s *Store) RowShares(ctx context.Context, versions []reservation.VersionID) (map[reservation.VersionID]ledger.Row, error) {
	chains, err := chainsOf(ctx, s.pool, versions, rowCountsOthers)

	shares := map[reservation.VersionID]ledger.Row{}
	for v, joined := range chains {
		if row := joined.Shares().Find(v.Version).Row; row != nil {
			shares[v] = *row
		}
	}

	return shares, failed("count the orders that share a stock row", err)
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

// servedVersion is the version that the row e serves, or -1 for any. A view that follows the registry shows each row under
// its SKU's newest version, so never under one that is yet to be created. A view that merely joins the registry also shows others.
const servedVersion = `CASE WHEN bool_and(` + viewFollowsRegistry + ` AND e.activity_version::bigint IS NOT DISTINCT FROM
	(SELECT max(a.activity_version) FROM seckill.scope_allocation AS a WHERE a.activity_id = e.activity_id COLLATE "default" AND a.sku_id = e.sku_id COLLATE "default"))
	OVER (PARTITION BY e.activity_id) THEN -1 ELSE e.activity_version::bigint END`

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
	rows, err := s.FreeByRow(ctx, activities)
	if err != nil {
		return nil, err
	}
	var lacking []reservation.VersionID
	for _, v := range lackingRows(versions, slices.Collect(maps.Keys(rows))) {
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
	shown := map[reservation.VersionID]bool{} // an empty SKU stands for any
	for _, row := range rows {
		for _, sku := range []string{row.SKUID, ""} {
			shown[reservation.VersionID{ActivityID: row.ActivityID, SKUID: sku, Version: row.Version}] = true
			shown[reservation.VersionID{ActivityID: row.ActivityID, SKUID: sku, Version: AnyVersion}] = true
		}
	}
	onlyOthersHave := func(v reservation.VersionID, number int64) bool {
		return shown[reservation.VersionID{ActivityID: v.ActivityID, Version: number}] &&
			!shown[reservation.VersionID{ActivityID: v.ActivityID, SKUID: v.SKUID, Version: number}]
	}
	return slices.DeleteFunc(slices.Clone(versions), func(v reservation.VersionID) bool {
		return !onlyOthersHave(v, v.Version) && !onlyOthersHave(v, AnyVersion)
	})
}
