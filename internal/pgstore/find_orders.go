package pgstore

import (
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"
)

// FoundOrder is a line of order_evidence.
type FoundOrder struct {
	ReservationID string
	OrderID       string
	Active        *bool // nil: the view does not say
	CreatedAt     time.Time
}

// OrderQuery names the orders of a request or of a user.
type OrderQuery struct {
	RequestID, UserID, OrderID string   // set one of them
	Activities                 []string // nil: of all activities
	Limit                      int
}

func (q OrderQuery) key() (column, value string) {
	switch {
	case q.UserID != "":
		return "user_id", q.UserID
	case q.OrderID != "":
		return "order_id", q.OrderID
	default:
		return "request_id", q.RequestID
	}
}

// FindOrders lists the orders of a request or a user, the latest first. An
// adopter's view may have no index for it: the statement's time limit bounds it.
func (s *Store) FindOrders(ctx context.Context, q OrderQuery) ([]FoundOrder, error) {
	column, value := q.key()
	if value != storable(value) { // no order can have it, and PostgreSQL would refuse the question
		return nil, nil
	}

	if q.UserID != "" && q.Activities == nil {
		named, err := s.claimsNameUsers(ctx)
		if err != nil {
			return nil, err
		}
		if named {
			return s.findOrdersOfUser(ctx, q)
		}
	}

	return collect(ctx, s, "look for orders by "+column, scanFoundOrder, foundOrders+`
		WHERE `+column+` = $1 AND `+onlyIf(q.Activities != nil, `activity_id = ANY ($2::text[])`)+` AND reservation_id IS NOT NULL
		`+newestOrdersFirst, value, q.Activities, q.Limit)
}

const (
	foundOrders       = `SELECT reservation_id, order_id, active, created_at FROM seckill.order_evidence`
	newestOrdersFirst = `ORDER BY created_at DESC NULLS LAST, reservation_id LIMIT $3`
)

func scanFoundOrder(row pgx.CollectableRow) (o FoundOrder, _ error) {
	var order *string
	var created *time.Time

	err := row.Scan(&o.ReservationID, &order, &o.Active, &created)
	o.OrderID = text(order)
	o.CreatedAt = moment(created)

	return o, err
}

func (s *Store) claimsNameUsers(ctx context.Context) (named bool, err error) {
	err = s.pool.QueryRow(ctx, `SELECT bool_and(columns ->> 'user_id' IS NOT NULL) IS TRUE FROM seckill.order_table`).Scan(&named)

	return named, failed("look for orders by user_id", err)
}

// findOrdersOfUser spares the shop a scan of all its orders, by the index of the claims. The live activities are still
// searched, because staff may have given one of their orders to this user.
func (s *Store) findOrdersOfUser(ctx context.Context, q OrderQuery) ([]FoundOrder, error) {
	scopes, _, err := s.Registry.inMemory.liveAndRecent(ctx)
	if err != nil {
		return nil, err
	}

	activities := make([]string, len(scopes))
	for i := range scopes {
		activities[i] = scopes[i].Scope.ActivityID
	}

	// The condition on the claims repeats the predicate of their index.
	return collect(ctx, s, "look for orders by user_id", scanFoundOrder, `
		WITH claimed AS MATERIALIZED (SELECT ARRAY(
			SELECT reservation_id COLLATE "default" FROM seckill.reservation_claim
			WHERE user_id COLLATE "C" = $1 AND outcome NOT IN ('FENCED', 'REJECTED') AND user_id COLLATE "C" <> '') AS ids)
		SELECT reservation_id, order_id, active, created_at FROM (
			`+foundOrders+` WHERE user_id = $1 AND reservation_id = ANY ((TABLE claimed)::text[])
			UNION ALL
			`+foundOrders+` WHERE user_id = $1 AND activity_id = ANY ($2::text[]) AND reservation_id IS NOT NULL AND reservation_id <> ALL ((TABLE claimed)::text[])) AS o
		`+newestOrdersFirst, q.UserID, slices.Compact(activities), q.Limit)
}
