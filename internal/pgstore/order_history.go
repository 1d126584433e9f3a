package pgstore

import (
	"context"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// OrderHistory is what became of an order after its creation. The order view has no times for that, so these are the daemon's.
type OrderHistory struct {
	ReturnedAt time.Time // when the daemon last set about returning its unit, since it was cancelled; zero: never
	RevivedAt  time.Time // when the daemon first found it active after that; zero: not recorded
	Paid       *bool     // nil: the view does not say, or the order is not active
}

// OrderHistory reads the history of a reservation's order from the audit trail and the order view.
func (s SaleReports) OrderHistory(ctx context.Context, ref reservation.Ref) (h OrderHistory, _ error) {
	const action = "read the history of an order"

	paid, _, err := paidColumn(ctx, s.pool)
	if err != nil {
		return h, failed(action, err)
	}

	var returnedAt, revivedAt *time.Time

	// The condition on the activity selects an index, which only an order that was returned needs.
	err = s.pool.QueryRow(ctx, `
		SELECT returned.at,
		       (SELECT min(at) FROM seckill.audit_log WHERE `+auditActivity+` = left($3, 128) AND at > returned.at AND scope = $1 AND (
		            action IN ('order_lacks_unit', 'order_got_unit') AND detail -> 'reservations' ? $2 OR subject = $2 AND `+restoredByRepair+`)),
		       (SELECT bool_or(`+paid+`) FROM seckill.order_evidence WHERE reservation_id = $2 AND active)
		FROM (SELECT max(at) AS at FROM seckill.audit_log WHERE action = 'return' AND scope = $1 AND detail -> 'reservations' ? $2) AS returned`,
		ref.Scope.Tag(), ref.ID, ref.Scope.ActivityID).Scan(&returnedAt, &revivedAt, &h.Paid)

	h.ReturnedAt = moment(returnedAt)
	h.RevivedAt = moment(revivedAt)

	return h, failed(action, err)
}
