package pgstore

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/probe"
)

const (
	// unreservedMost caps the count in one table.
	unreservedMost = 1000
	// unreservedLimit bounds the search in all tables: without an index for it
	// PostgreSQL reads them whole.
	unreservedLimit = 3 * time.Second
)

// OrdersWithoutReservation counts, in each order table, the orders of live activities that name no
// reservation. No fence guards them and no check sees them.
func (s *Store) OrdersWithoutReservation(ctx context.Context) ([]probe.UnreservedOrders, error) {
	const action = "count the orders without a reservation"
	var found []probe.UnreservedOrders
	err := pgx.BeginTxFunc(ctx, s.pool, pgx.TxOptions{AccessMode: pgx.ReadOnly}, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `SELECT set_config('statement_timeout', $1, true)`, strconv.FormatInt(unreservedLimit.Milliseconds(), 10)); err != nil {
			return err
		}
		rows, err := tx.Query(ctx, `SELECT relation, coalesce(orders, 0), coalesce(problem, '') FROM seckill.orders_without_reservation($1)`, unreservedMost)
		if err != nil {
			return err
		}
		found, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (probe.UnreservedOrders, error) {
			var u probe.UnreservedOrders
			err := row.Scan(&u.Table, &u.Count, &u.Problem)
			u.More = u.Count >= unreservedMost
			return u, err
		})
		return err
	})
	if sqlState(err) == "57014" { // query_canceled
		return nil, fmt.Errorf("%s: not done within %s: no index serves it", action, unreservedLimit)
	}
	return found, failed(action, err)
}
