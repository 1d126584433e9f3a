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

	err = s.pool.QueryRow(ctx, `
		WITH entries AS (
			SELECT action, at FROM seckill.audit_log WHERE scope = $1 AND (
				action IN ('return', 'order_lacks_unit', 'order_got_unit') AND detail -> 'reservations' ? $2 OR subject = $2 AND `+restoredByRepair+`)
		)
		SELECT returned.at, (SELECT min(at) FROM entries WHERE at > returned.at),
		       (SELECT bool_or(`+paid+`) FROM seckill.order_evidence WHERE reservation_id = $2 AND active)
		FROM (SELECT max(at) AS at FROM entries WHERE action = 'return') AS returned`,
		ref.Scope.Tag(), ref.ID).Scan(&returnedAt, &revivedAt, &h.Paid)

	h.ReturnedAt = moment(returnedAt)
	h.RevivedAt = moment(revivedAt)

	return h, failed(action, err)
}
