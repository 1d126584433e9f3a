package pgstore

import (
	"context"
	"slices"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgtype"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/reconcile/stockcount"
)

// stockView writes the SQL that reads seckill.stock_evidence. The shop creates that view over its own columns and may
// replace it at any time, so each reading begins with [describeStockView].
type stockView struct {
	exists        bool
	activity, sku idColumn
	versionType   uint32 // 0: it has no such column
	freeOnly      bool   // it shows free, and no counter
	hasFree       bool
}

// stockColumnsSQL lists the view's columns with their types, following each domain to its base type. It reads only the
// catalog, and so waits for no lock. The type citext counts only if it can be named without its schema.
const stockColumnsSQL = `
	WITH RECURSIVE c (name, type) AS (
		SELECT attname, atttypid FROM pg_attribute WHERE attrelid = to_regclass('seckill.stock_evidence')
		UNION ALL
		SELECT c.name, t.typbasetype FROM c JOIN pg_type AS t ON t.oid = c.type WHERE t.typtype = 'd')
	SELECT name::text, type, format_type(type, NULL) = 'citext' FROM c
	WHERE (SELECT typtype FROM pg_type WHERE oid = c.type) <> 'd'`

// viewShowsFree is [stockView].hasFree in SQL.
const viewShowsFree = `EXISTS (SELECT FROM pg_attribute WHERE attrelid = to_regclass('seckill.stock_evidence') AND attname = 'free')`

// viewFollowsRegistry is true if the stock view's version comes from the registry, as in the manual's views. The shop's
// table then has one row for each SKU, whatever its versions.
const viewFollowsRegistry = `(` + viewReadsRegistry + ` OR ` + viewShowsFree + `)`

const viewReadsRegistry = `EXISTS (SELECT FROM pg_depend
	WHERE classid = 'pg_rewrite'::regclass AND refclassid = 'pg_class'::regclass
	AND objid = (SELECT oid FROM pg_rewrite WHERE ev_class = to_regclass('seckill.stock_evidence') AND rulename = '_RETURN')
	AND refobjid IN ('seckill.scope_allocation'::regclass, 'seckill.scope'::regclass))`

// rowServedEarlier is [stockcount.Version].RowServedEarlier of the version a.
const rowServedEarlier = `(` + viewFollowsRegistry + ` AND a.activity_version >
	(SELECT min(activity_version) FROM seckill.scope_allocation WHERE (activity_id, sku_id) = (a.activity_id, a.sku_id)))`

func readStockColumns(ctx context.Context, db querier) (stockView, error) {
	columns, err := query(ctx, db, func(row pgx.CollectableRow) (c idColumn, err error) {
		err = row.Scan(&c.name, &c.typ, &c.citext)
		return c, err
	}, stockColumnsSQL)

	// A missing column keeps its name, so that PostgreSQL's error names it.
	view := stockView{exists: len(columns) > 0, activity: idColumn{name: "activity_id"}, sku: idColumn{name: "sku_id"}}
	for _, c := range columns {
		switch c.name {
		case view.activity.name:
			view.activity = c
		case view.sku.name:
			view.sku = c
		case "activity_version":
			view.versionType = c.typ
		case "free":
			view.hasFree = true
		}
	}

	view.freeOnly = ShowsOnlyFree(func(name string) bool {
		return slices.ContainsFunc(columns, func(c idColumn) bool { return c.name == name })
	})

	return view, err
}

// ShowsOnlyFree reports whether a stock view shows its free units without a counter of total and sold ones.
func ShowsOnlyFree(hasColumn func(name string) bool) bool {
	hasCounter := hasColumn("total") && hasColumn("sold")

	return hasColumn("free") && !hasCounter
}

// ofSKU is a subquery for the rows of a SKU, whose ids are SQL expressions of type text.
func (v stockView) ofSKU(activityID, skuID string) string {
	return v.where(v.activity.equals(activityID) + " AND " + v.sku.equals(skuID))
}

// ofVersion is a FROM clause, with its condition, for the rows of the version that [versionArgs] names.
func (v stockView) ofVersion() string {
	return v.ofSKU("$1::text", "$2::text") + ` AS e WHERE activity_version = $3::bigint`
}

// where is a subquery for some rows, with ids of type text, and with the numbers total, sold and free in every form of the view.
func (v stockView) where(condition string) string {
	version := "activity_version::bigint"
	switch {
	case v.hasFree && v.versionType == 0:
		version = newestVersion
	case v.versionType == pgtype.Int2OID, v.versionType == pgtype.Int4OID, v.versionType == pgtype.NumericOID:
		version = "activity_version" // a cast would keep the shop's index from serving
	}

	counter := "total::numeric, sold::numeric"
	if v.freeOnly {
		counter = "0 AS total, 0 AS sold"
	}
	free := "total::numeric - sold::numeric"
	if v.hasFree {
		free = "floor(free::numeric)"
		condition += " AND free IS NOT NULL"
	}

	return `(SELECT activity_id::text, sku_id::text, ` + version + `, ` + counter + `, ` + free + ` AS free
		FROM seckill.stock_evidence WHERE ` + condition + `)`
}

// row describes the numbers of [stockView.where] to the ledger.
func (v stockView) row(total, sold, free int64) ledger.Row {
	if !v.hasFree {
		return ledger.Row{Total: total, Sold: sold}
	}
	return ledger.Row{Total: total, Sold: sold, Free: free, HasFree: true, FreeOnly: v.freeOnly}
}

// rowWithOverdraft selects the numbers of the version v, which are NULL without a row, and what the rows of the SKU's other
// retained versions have sold beyond their totals. It counts no orders, so it takes a row that equals v's for the same row.
func (v stockView) rowWithOverdraft() string {
	if !v.exists {
		return `SELECT NULL::bigint AS total, NULL::bigint AS sold, NULL::bigint AS free, 0::bigint AS overdraft`
	}

	return `SELECT max(total) FILTER (WHERE own) AS total, max(sold) FILTER (WHERE own) AS sold, max(free) FILTER (WHERE own) AS free,
		coalesce(sum((sold - total) * (SELECT count(DISTINCT s.activity_version) FROM seckill.scope AS s
			WHERE (s.activity_id, s.sku_id) = (v.activity_id, v.sku_id) AND s.activity_version = ANY (e.numbers)
			AND s.retention_until > statement_timestamp())) FILTER (WHERE NOT own AND sold > total), 0)::bigint AS overdraft
		FROM (SELECT array_agg(number) AS numbers, bool_or(number = v.activity_version) AS own, total, sold, free
		      FROM (SELECT e.activity_version::bigint AS number, ` + sumsOfRows + `
		            FROM ` + v.ofSKU("v.activity_id", "v.sku_id") + ` AS e GROUP BY e.activity_version) AS e
		      GROUP BY total, sold, free) AS e`
}

// sumsOfRows adds up the rows of one version.
const sumsOfRows = `sum(total)::bigint AS total, sum(sold)::bigint AS sold, floor(sum(free))::bigint AS free`

// newestVersion stands in for the column activity_version, which a view of the free units does not need.
const newestVersion = `(SELECT max(newest.activity_version) FROM seckill.scope_allocation AS newest
	WHERE newest.activity_id = stock_evidence.activity_id::text COLLATE "default"
	AND newest.sku_id = stock_evidence.sku_id::text COLLATE "default") AS activity_version`

// soldSQL selects a SKU's rows from a version on, for [stockView.scanSold]. Its parameters are [versionArgs].
func (v stockView) soldSQL() string {
	return `SELECT activity_version::bigint, ` + sumsOfRows + `
		FROM ` + v.ofSKU("$1::text", "$2::text") + ` AS e
		WHERE activity_version >= $3::bigint GROUP BY e.activity_version ORDER BY e.activity_version`
}

func (v stockView) scanSold(row pgx.CollectableRow) (stockcount.SoldCounter, error) {
	var version, total, sold, free int64
	err := row.Scan(&version, &total, &sold, &free)
	return stockcount.SoldCounter{Version: version, Row: v.row(total, sold, free)}, err
}
