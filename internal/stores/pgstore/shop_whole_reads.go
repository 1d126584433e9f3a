package pgstore

import (
	"context"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/reservation"
)

// ReadWhole names the tables that a comparison would read whole for lack of an index, and their size in bytes.
// It reads no order: it only has the two kinds of statements explained.
func (o *ShopOrders) ReadWhole(ctx context.Context, of reservation.VersionID, ids []string) (tables []string, bytes int64, _ error) {
	err := o.shop.Read(ctx, "explain the query for the orders", func(tx pgx.Tx) error {
		bySKU, err := o.wholeReads(ctx, tx, o.bySKU(`TABLE order_evidence`), of.ActivityID, of.SKUID)
		if err != nil {
			return err
		}
		//nolint:unqueryvet // only its plan is read
		byID, err := o.wholeReads(ctx, tx, o.byID(`SELECT * FROM order_evidence WHERE reservation_id = ANY ($1::text[])`), ids)
		if err != nil {
			return err
		}
		tables = slices.Compact(slices.Sorted(slices.Values(append(bySKU, byID...))))
		return tx.QueryRow(ctx, `SELECT coalesce(sum(bytes), 0)::bigint FROM (
			SELECT max(pg_table_size(oid)) AS bytes FROM pg_class WHERE relname = ANY ($1) AND relkind IN ('r', 'm') GROUP BY relname) AS sizes`, tables).Scan(&bytes)
	})
	return tables, bytes, err
}

func (o *ShopOrders) wholeReads(ctx context.Context, tx pgx.Tx, sql string, args ...any) (tables []string, _ error) {
	var plans []struct {
		Plan planNode `json:"Plan"`
	}
	if err := tx.QueryRow(ctx, "EXPLAIN (FORMAT JSON) "+sql, args...).Scan(&plans); err != nil {
		return nil, err
	}
	for _, read := range plans[0].Plan.reads() {
		table, whole, err := o.shop.store.readsWhole(ctx, read)
		if err != nil {
			return nil, err
		}
		if whole || !strings.ContainsAny(read.Cond, "=@") { // IS NOT NULL, for one, leaves out next to nothing
			tables = append(tables, table)
		}
	}
	return tables, nil
}
