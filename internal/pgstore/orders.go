package pgstore

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/pgstore/claims"
	"github.com/seckill/reconciler/internal/telemetry/servicehealth"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// Records reads claim and orders of each reservation: see [claims.Read].
func (s *Store) Records(ctx context.Context, ids []string) (map[string]reservation.Record, error) {
	records, err := claims.ReadWithEdits(ctx, s.pool, ids)
	return records, failed("read claims and orders", err)
}

// orderPageSQL is a page of a SKU's orders after a reservation id.
const orderPageSQL = `
	SELECT DISTINCT reservation_id FROM seckill.order_evidence
	WHERE activity_id = $1 AND sku_id = $2 AND reservation_id > $3
	ORDER BY reservation_id LIMIT $4`

// OrderPage returns up to limit distinct reservation ids of a SKU's orders, following after.
func (s *Store) OrderPage(ctx context.Context, activityID, skuID, after string, limit int) ([]string, error) {
	const action = "read a page of the orders"
	if err := mustBePrimary(ctx, s.pool); err != nil {
		return nil, failed(action, err)
	}
	return collect(ctx, s, action, pgx.RowTo[string], orderPageSQL, activityID, skuID, after, limit)
}

// OrderRows implements [reconcile.Claims].
func (s *Store) OrderRows(ctx context.Context, activityID, skuID, after string, limit int) ([]stockcount.Order, error) {
	pages, err := s.OrderRowsOfAll(ctx, []stockcount.OrderPageRequest{{ActivityID: activityID, SKUID: skuID, After: after, Limit: limit}})
	if err != nil {
		return nil, err
	}

	return pages[0], nil
}

// OrderRowsOfAll implements [stockcount.OrderPager].
func (s *Store) OrderRowsOfAll(ctx context.Context, requests []stockcount.OrderPageRequest) ([][]stockcount.Order, error) {
	const action = "read pages of the orders"
	if err := mustBePrimary(ctx, s.pool); err != nil {
		return nil, failed(action, err)
	}
	pages, err := forEach(ctx, s.pool.runBySKU, requests, orderRowsSQL,
		func(r stockcount.OrderPageRequest) []any { return []any{r.ActivityID, r.SKUID, r.After, r.Limit} },
		func(row pgx.CollectableRow) (o stockcount.Order, err error) {
			err = row.Scan(orderRowColumns(&o)...)
			return o, err
		})
	return pages, failed(action, err)
}

const orderRowsSQL = `SELECT reservation_id, coalesce(request_id, ''), coalesce(user_id, ''), coalesce(activity_version, -1), coalesce(bucket_id, -1)
		FROM seckill.order_evidence WHERE activity_id = $1 AND sku_id = $2 AND reservation_id > $3
		ORDER BY reservation_id LIMIT $4`

func orderRowColumns(o *stockcount.Order) []any {
	return []any{&o.ReservationID, &o.RequestID, &o.UserID, &o.Version, &o.Bucket}
}

func orderRows(ctx context.Context, db querier, activityID, skuID, after string, limit int) ([]stockcount.Order, error) {
	rows, err := db.Query(ctx, orderRowsSQL, activityID, skuID, after, limit)
	if err != nil {
		return nil, err
	}
	var o stockcount.Order
	const usualPage = 1000
	orders := make([]stockcount.Order, 0, min(limit, usualPage))
	_, err = pgx.ForEachRow(rows, orderRowColumns(&o), func() error {
		orders = append(orders, o)
		return nil
	})
	return orders, err
}

// HasVersionlessClaims reports whether a SKU has an order whose version neither the view nor the
// claim names. It is false while there is no usable view.
func (s *Store) HasVersionlessClaims(ctx context.Context, activityID, skuID string) (bool, error) {
	found, err := s.AfterVersionlessClaims(ctx, []reservation.VersionID{{ActivityID: activityID, SKUID: skuID, Version: -1}})
	return len(found) > 0, err
}

// AfterVersionlessClaims returns those of the versions whose SKU has another version, and orders as
// [Store.HasVersionlessClaims] looks for.
func (s *Store) AfterVersionlessClaims(ctx context.Context, versions []reservation.VersionID) ([]reservation.VersionID, error) {
	const action = "look for orders without a version"
	var hasView bool
	if err := s.pool.QueryRow(ctx, `SELECT to_regclass('seckill.order_evidence') IS NOT NULL`).Scan(&hasView); err != nil || !hasView {
		return nil, failed(action, err)
	}
	found, err := forEach(ctx, s.runBatch, versions, `
		SELECT $1::text, $2::text, $3::bigint
		WHERE CASE WHEN EXISTS (SELECT FROM seckill.scope_allocation WHERE activity_id = $1 AND sku_id = $2 AND activity_version <> $3) THEN EXISTS (
			SELECT FROM seckill.order_evidence AS o WHERE o.activity_id = $1 AND o.sku_id = $2 AND o.activity_version IS NULL
			AND (SELECT c.outcome = 'ORDER' AND c.activity_version IS NULL FROM seckill.reservation_claim AS c
			     WHERE c.reservation_id = o.reservation_id COLLATE "C")) END`,
		func(v reservation.VersionID) []any { return versionArgs(v) }, pgx.RowToStructByPos[reservation.VersionID])
	if sqlState(err) == stateNoEvidence {
		return nil, nil
	}
	return slices.Concat(found...), failed(action, err)
}

// PlaceClaims writes a version into those claims of a SKU's orders that have none.
func (s *Store) PlaceClaims(ctx context.Context, reservationIDs []string, activityID, skuID string, version int64) error {
	return s.change(ctx, "write the version into claims", func(tx pgx.Tx) error {
		_, err := tx.Exec(ctx, `SELECT seckill.place_claims($1, $2, $3, $4)`, reservationIDs, activityID, skuID, version)
		return err
	})
}

// CorrectOrderNumbers is part of [reconcile.Guard].
func (s *Store) CorrectOrderNumbers(ctx context.Context, reservationIDs []string) ([]string, error) {
	const action = "correct the order numbers in claims"
	if err := s.MayChange(ctx); err != nil {
		return nil, fmt.Errorf("%s: %w", action, err)
	}
	return collect(s.permitting(ctx), s, action, pgx.RowTo[string], `SELECT seckill.correct_order_numbers($1)`, reservationIDs)
}

// OrderedSale is a SKU and version that orders name.
type OrderedSale struct {
	reservation.VersionID          // the version is -1 if they name none
	Reservations          []string // of the newest few
}

// RecentlyOrdered groups the newest orders by their sales. It finds them by their claims, so the size of the order
// table does not matter. The view is asked only for those whose claims name no activity or SKU.
func (s *Store) RecentlyOrdered(ctx context.Context, within time.Duration, most int) ([]OrderedSale, error) {
	return collect(ctx, s, "read the sales of the newest orders", func(row pgx.CollectableRow) (OrderedSale, error) {
		var o OrderedSale
		err := row.Scan(&o.ActivityID, &o.SKUID, &o.Version, &o.Reservations)
		return o, err
	}, `WITH recent AS MATERIALIZED (
			SELECT reservation_id COLLATE "default" AS reservation_id, activity_id, sku_id, activity_version, claimed_at
			FROM seckill.reservation_claim WHERE outcome = 'ORDER' AND claimed_at > statement_timestamp() - $1::interval
			ORDER BY claimed_at DESC LIMIT $2),
		named AS (
			SELECT reservation_id, activity_id, sku_id, activity_version, claimed_at FROM recent WHERE activity_id IS NOT NULL AND sku_id IS NOT NULL
			UNION ALL
			SELECT reservation_id, activity_id, sku_id, activity_version, created_at FROM seckill.order_evidence
			WHERE reservation_id = ANY (ARRAY(SELECT reservation_id FROM recent WHERE activity_id IS NULL OR sku_id IS NULL))
			  AND num_nulls(activity_id, sku_id) = 0) -- IS NOT NULL would allow a scan of the index by sale
		SELECT activity_id, sku_id, coalesce(activity_version, -1), (array_agg(reservation_id ORDER BY claimed_at DESC))[1:10]
		FROM named GROUP BY activity_id, sku_id, activity_version`, within, most)
}

// VersionStanding is what this database knows of a version.
type VersionStanding struct {
	Registered    bool
	AfterImported bool // the registered version of its SKU that comes before it was imported
}

// Standings has an entry for each version.
func (s *Store) Standings(ctx context.Context, versions []reservation.VersionID) ([]VersionStanding, error) {
	return collect(ctx, s, "look for versions in the registry", pgx.RowToStructByPos[VersionStanding], `
		SELECT coalesce(s.activity_version = v.number, false), coalesce(s.imported, false)
		FROM unnest($1::text[], $2::text[], $3::bigint[]) WITH ORDINALITY AS v (activity_id, sku_id, number, place)
		LEFT JOIN LATERAL (SELECT activity_version, imported FROM seckill.scope
		                   WHERE activity_id = v.activity_id AND sku_id = v.sku_id AND activity_version <= v.number
		                   ORDER BY activity_version DESC LIMIT 1) AS s ON true
		ORDER BY v.place`, versionColumns(versions)...)
}

// WithOrders returns those of the versions whose SKU has an order of any version. Without an index by activity
// it reads the order table, but only once.
func (s *Store) WithOrders(ctx context.Context, versions []reservation.VersionID) ([]reservation.VersionID, error) {
	return collect(ctx, s, "look for orders of unregistered sales", pgx.RowToStructByPos[reservation.VersionID], `
		SELECT activity_id, sku_id, number FROM unnest($1::text[], $2::text[], $3::bigint[]) AS v (activity_id, sku_id, number)
		WHERE (activity_id, sku_id) IN (
			SELECT activity_id, sku_id FROM seckill.order_evidence WHERE activity_id = ANY ($1) AND reservation_id IS NOT NULL)`,
		versionColumns(versions)...)
}

const (
	// unreservedMost caps the count in one table.
	unreservedMost = 1000
	// unreservedLimit bounds the search in all tables: without an index for it
	// PostgreSQL reads them whole.
	unreservedLimit = 3 * time.Second
)

// OrdersWithoutReservation counts, in each order table, the orders of live activities that name no
// reservation. No fence guards them and no check sees them.
func (s *Store) OrdersWithoutReservation(ctx context.Context) ([]servicehealth.UnreservedOrders, error) {
	const action = "count the orders without a reservation"
	var found []servicehealth.UnreservedOrders
	err := pgx.BeginTxFunc(ctx, s.pool, pgx.TxOptions{AccessMode: pgx.ReadOnly}, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, `SELECT set_config('statement_timeout', $1, true)`, strconv.FormatInt(unreservedLimit.Milliseconds(), 10)); err != nil {
			return err
		}
		rows, err := tx.Query(ctx, `SELECT relation, coalesce(orders, 0), coalesce(problem, '') FROM seckill.orders_without_reservation($1)`, unreservedMost)
		if err != nil {
			return err
		}
		found, err = pgx.CollectRows(rows, func(row pgx.CollectableRow) (servicehealth.UnreservedOrders, error) {
			var u servicehealth.UnreservedOrders
			err := row.Scan(&u.Table, &u.Count, &u.Problem)
			u.More = u.Count >= unreservedMost
			return u, err
		})
		return err
	})
	if sqlState(err) == stateCancelled {
		return nil, fmt.Errorf("%s: timed out after %s", action, unreservedLimit)
	}
	return found, failed(action, err)
}
