package pgstore

import (
	"context"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// A StockWatch is [Store.Stocks] for a caller that reads the same versions again and again. It reads the shop's rows once
// for each activity, and keeps the registry's figures until the registry changes. The zero value is ready.
type StockWatch struct {
	revision revision
	stocks   map[reservation.VersionID]VersionStock // as of that revision
}

// fewStocks are cheaper to look up one by one than their whole activities are to read.
const fewStocks = 100

// Stocks may combine figures of different moments, so count a version again before you move its stock.
func (w *StockWatch) Stocks(ctx context.Context, s *Store, versions []reservation.VersionID) (map[reservation.VersionID]VersionStock, error) {
	if len(versions) <= fewStocks {
		return s.Stocks(ctx, versions)
	}

	var next StockWatch

	// The revision and the figures must come from one server. After a switch by name, the pool leads to two for a while.
	err := pgx.BeginFunc(ctx, s.pool, func(tx pgx.Tx) (err error) {
		next, err = w.refreshed(ctx, tx, versions)

		return err
	})
	if err != nil {
		return nil, failed("read the quotas and the rows of seckill.stock_evidence", err)
	}

	*w = next

	return next.stocks, nil
}

func (w *StockWatch) refreshed(ctx context.Context, db querier, versions []reservation.VersionID) (StockWatch, error) {
	now, err := readRevision(ctx, db) // first, so that it is never newer than the figures
	if err != nil {
		return StockWatch{}, err
	}

	stocks := map[reservation.VersionID]VersionStock{}

	if now.revision == w.revision {
		if stocks, err = w.withCurrentRows(ctx, db, versions); err != nil {
			return StockWatch{}, err
		}
	}

	others, err := readStocks(ctx, db, slices.DeleteFunc(slices.Clone(versions), func(v reservation.VersionID) bool { return stocks[v].HasRow }))
	maps.Copy(stocks, others)

	return StockWatch{now.revision, stocks}, err
}

// withCurrentRows returns the known versions with their rows as they are now. It leaves out those without a row, and those of a
// SKU with an overdrawn row, because an overdraft also depends on the other versions.
func (w *StockWatch) withCurrentRows(ctx context.Context, db querier, versions []reservation.VersionID) (map[reservation.VersionID]VersionStock, error) {
	stocks := map[reservation.VersionID]VersionStock{}

	view, err := describeStockView(ctx, db)
	if err != nil || !view.exists {
		return stocks, err
	}

	//nolint:unqueryvet // the outer query names the columns
	rows, err := db.Query(ctx, `
		SELECT activity_id, sku_id, number, total, sold, free FROM (
			SELECT *, bool_or(sold > total) OVER (PARTITION BY activity_id, sku_id) AS overdrawn FROM (
				SELECT activity_id COLLATE "C" AS activity_id, sku_id COLLATE "C" AS sku_id, e.activity_version::bigint AS number, `+sumsOfRows+`
				FROM `+view.where(view.activity.equalsAny("$1::text[]"))+` AS e GROUP BY 1, 2, 3) AS sums) AS e
		WHERE NOT overdrawn AND (sku_id, number, total, sold, free) IS NOT NULL`, activitiesOf(versions))
	if err != nil {
		return nil, err
	}

	wanted := make(map[reservation.VersionID]bool, len(versions))
	for _, v := range versions {
		wanted[v] = true
	}

	var v reservation.VersionID
	var total, sold, free int64

	_, err = pgx.ForEachRow(rows, []any{&v.ActivityID, &v.SKUID, &v.Version, &total, &sold, &free}, func() error {
		if stock, known := w.stocks[v]; known && wanted[v] && stock.HasRow {
			stock.Row = view.row(total, sold, free)
			stock.Overdraft = 0
			stocks[v] = stock
		}

		return nil
	})

	return stocks, err
}
