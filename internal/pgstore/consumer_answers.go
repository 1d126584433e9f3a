package pgstore

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
)

// ActivitiesAnswered lists the activities in which a consumer has ordered or rejected within the period. The id "" stands
// for claims that name none.
func (s *Store) ActivitiesAnswered(ctx context.Context, period time.Duration) ([]string, error) {
	newest := func(condition string) string {
		return `(SELECT coalesce(activity_id, '') FROM seckill.reservation_claim
			WHERE ` + condition + ` AND claimed_at > statement_timestamp() - $1::interval ORDER BY claimed_at DESC LIMIT $2)`
	}

	return collect(ctx, s, "look for the consumers' newest answers", pgx.RowTo[string],
		newest(`outcome = 'ORDER'`)+` UNION `+newest(rejectedByShop), period, maxClaimsScanned)
}

// RejectionReasons returns the reason of each claim, by reservation id. It lacks the claims that give none.
func (s *Store) RejectionReasons(ctx context.Context, ids []string) (map[string]string, error) {
	claims, err := collect(ctx, s, "read the reasons of rejections", pgx.RowToStructByPos[struct{ ID, Reason string }],
		`SELECT reservation_id, `+shownReason+` FROM seckill.reservation_claim WHERE reservation_id = ANY ($1) AND reason <> ''`, ids)

	reasons := make(map[string]string, len(claims))
	for _, c := range claims {
		reasons[c.ID] = c.Reason
	}

	return reasons, err
}

// shownReason is a claim's reason as one short line without markup. A shop may store a whole error message.
const shownReason = `left(regexp_replace(reason, '[[:cntrl:]\x60]', ' ', 'g'), 100)`

// answersSampled is how many of the newest orders, and of the rejections before them, [Store.ReasonsBeforeOrders] reads.
const answersSampled = 5000

// OrdersAfter counts orders by the answer that directly preceded each in its SKU.
type OrdersAfter struct {
	Order     int
	Rejection map[string]int // by its reason, which may be empty
}

// ReasonsBeforeOrders counts an activity's newest orders since a time.
func (s *Store) ReasonsBeforeOrders(ctx context.Context, activityID string, since time.Time) (OrdersAfter, error) {
	type count struct {
		Reason *string // nil after an order
		Orders int
	}

	counts, err := collect(ctx, s, "compare the rejections with the orders", pgx.RowToStructByPos[count], `
		WITH ordered AS (
			SELECT sku_id, claimed_at, NULL::text AS reason, true AS is_order
			FROM (SELECT activity_id, sku_id, claimed_at FROM seckill.reservation_claim
			      WHERE outcome = 'ORDER' AND claimed_at > $2 ORDER BY claimed_at DESC LIMIT $3) AS c WHERE `+mayBeOfActivity+`),
		rejected AS (
			SELECT sku_id, claimed_at, coalesce(`+shownReason+`, ''), false
			FROM (SELECT activity_id, sku_id, claimed_at, reason FROM seckill.reservation_claim
			      WHERE `+rejectedByShop+` AND claimed_at > $2 AND claimed_at < (SELECT max(claimed_at) FROM ordered)
			      ORDER BY claimed_at DESC LIMIT $3) AS c WHERE `+mayBeOfActivity+`),
		answers AS (
			SELECT is_order, claimed_at, lag(reason) OVER (PARTITION BY sku_id ORDER BY claimed_at) AS before
			FROM (TABLE ordered UNION ALL TABLE rejected) AS c)
		SELECT before, count(*) FROM answers
		WHERE is_order AND claimed_at > (SELECT min(claimed_at) FROM rejected) GROUP BY 1`, activityID, since, answersSampled)

	after := OrdersAfter{Rejection: map[string]int{}}

	for _, c := range counts {
		if c.Reason == nil {
			after.Order = c.Orders
		} else {
			after.Rejection[*c.Reason] = c.Orders
		}
	}

	return after, err
}
