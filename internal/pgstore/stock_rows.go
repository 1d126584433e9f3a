package pgstore

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// This file finds the row of the shop's stock view from which a version's orders deduct. It tries these, in this order:
//
//  1. The row that the view shows under the version itself.
//  2. The SKU's only row, if the view takes its version from the registry. That row serves every version, even one that is yet to be created.

// StockRow is a row of the stock view. Several rows with the same ids count as one.
type StockRow struct {
	ShownUnder reservation.VersionID
	Free       int64 // whatever the orders say
}

// StockRows is what the stock view shows for some versions. It is zero without that view.
type StockRows struct {
	HasView bool
	Serving map[reservation.VersionID]StockRow // lacks the versions that no row serves
}

// StockRows finds the row that serves each version.
func (s *Store) StockRows(ctx context.Context, versions []reservation.VersionID) (StockRows, error) {
	const action = "list the rows of seckill.stock_evidence"

	view, err := describeStockView(ctx, s.pool)
	if err != nil || !view.exists {
		return StockRows{}, failed(action, err)
	}

	shown, err := view.rowsOfActivities(ctx, s.pool, versions)
	if err != nil {
		return StockRows{}, failed(action, err)
	}

	rows := StockRows{HasView: true, Serving: map[reservation.VersionID]StockRow{}}
	byVersion := map[reservation.VersionID]StockRow{}
	bySKU := map[[2]string]shownRow{} // any row of the SKU
	for _, row := range shown {
		byVersion[row.ShownUnder] = row.StockRow
		bySKU[[2]string{row.ShownUnder.ActivityID, row.ShownUnder.SKUID}] = row
	}

	for _, v := range versions {
		if own, hasOwn := byVersion[v]; hasOwn {
			rows.Serving[v] = own
		} else if other := bySKU[[2]string{v.ActivityID, v.SKUID}]; other.servesAllVersions {
			rows.Serving[v] = other.StockRow
		}
	}
	return rows, nil
}

// shownRow is a row as [stockView.rowsOfActivities] has read it.
type shownRow struct {
	StockRow
	servesAllVersions bool
}

// servesAllVersions is true for the row e if the view takes its versions from the registry. It is not enough that the view
// reads the registry, since it may merely join it. Every row of the activity must also stand under its SKU's newest version.
// For a SKU that was never on sale, both that version and the row's are NULL.
const servesAllVersions = `bool_and(` + viewFollowsRegistry + ` AND e.activity_version::bigint IS NOT DISTINCT FROM (
		SELECT max(a.activity_version) FROM seckill.scope_allocation AS a
		WHERE a.activity_id = e.activity_id COLLATE "default" AND a.sku_id = e.sku_id COLLATE "default"))
	OVER (PARTITION BY e.activity_id)`

// rowsOfActivities reads the rows of the versions' activities. One with a NULL SKU or number counts as missing. So does one
// without a version, unless it serves all: it then stands under -1.
func (v stockView) rowsOfActivities(ctx context.Context, db querier, versions []reservation.VersionID) ([]shownRow, error) {
	scan := func(row pgx.CollectableRow) (r shownRow, err error) {
		err = row.Scan(&r.ShownUnder.ActivityID, &r.ShownUnder.SKUID, &r.ShownUnder.Version, &r.servesAllVersions, &r.Free)
		return r, err
	}

	return query(ctx, db, scan, `
		SELECT activity_id COLLATE "C", sku_id COLLATE "C", coalesce(version, -1), serves_all, floor(sum(free))::bigint FROM (
			SELECT activity_id, sku_id, activity_version::bigint AS version, `+servesAllVersions+` AS serves_all, free
			FROM `+v.where(v.activity.equalsAny("$1::text[]"))+` AS e
			WHERE (sku_id, free) IS NOT NULL) AS shown
		WHERE version IS NOT NULL OR serves_all GROUP BY 1, 2, 3, 4`, activitiesOf(versions))
}

func activitiesOf(versions []reservation.VersionID) []string {
	activities := make([]string, len(versions))
	for i, id := range versions {
		activities[i] = id.ActivityID
	}
	slices.Sort(activities)

	return slices.Compact(activities)
}
