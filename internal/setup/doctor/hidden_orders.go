package doctor

import (
	"fmt"
	"strings"

	"github.com/seckill/reconciler/internal/telemetry/servicehealth"
)

// hiddenOrdersNamed bounds the reservations that the row lists for each table.
const hiddenOrdersNamed = 10

// hiddenOrders warns of orders that were released as deleted, although the view only hides them. No reconciliation sees them.
func (r *rows) hiddenOrders(p servicehealth.Postgres) {
	const name = "hidden-orders"
	switch {
	case p.HiddenOrdersErr != nil:
		r.skipped(name, p.HiddenOrdersErr, unlessDenied(p, p.HiddenOrdersErr, "run doctor again"))
	case len(p.HiddenOrders) == 0:
		r.ok(name, "no order that was released as deleted is hidden in an order table")
	}
	for _, t := range p.HiddenOrders {
		if t.Statements != "" {
			r.add(name, Warning, fmt.Sprintf("%s is unreadable, so it may still have orders that were released as deleted (%d)", t.Table, len(t.Reservations)),
				fmt.Sprintf("to enable this check, connect as %s and run `%s`", t.Grantor, t.Statements))
			continue
		}
		named := strings.Join(t.Reservations[:min(len(t.Reservations), hiddenOrdersNamed)], ", ")
		r.add(name, Warning,
			fmt.Sprintf("%s still has orders that the view hides and whose units were released (%d, such as those of reservations %s): restoring one can oversell",
				t.Table, len(t.Reservations), named),
			"do not restore them. Delete these rows, or make seckill.order_evidence show them with active = false and accept the resulting order_after_fence tasks")
	}
}
