package approval_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/stock/approval"
	"github.com/seckill/reconciler/internal/stock/sales"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// Version 1 sells one unit, and the shop then replaces its row. Version 2 sells two. One order is archived without a
// restock, so the new row counts as many units as both versions have orders.
func TestAReleaseAfterARollNeedsACertainLayout(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		recorded string
		archived int // 0 is the order of version 1
		advice   string
	}{
		"unknown":                        {"", 2, "--stock-layout separate"},
		"unknown, and the row is gone":   {"", 0, "task approve $TASK --action accept"},
		"shared, but it has a new total": {"shared", 2, "total of 19 is that of the newest version"},
		"falsely stated as shared":       {"shared", 0, "total of 19 is that of the newest version"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			old := s.scope
			s.sellOne()
			rolled, err := s.daemon.Services.Sales.Roll(t.Context(), sales.Roll{ActivityID: old.ActivityID, Retention: sales.DefaultRetention}, "alice", "test")
			if err != nil {
				t.Fatal(err)
			}
			s.scope.Version = rolled[0].To
			s.exec(`DELETE FROM seckill.reference_version`)
			s.exec(`DELETE FROM shop.stock WHERE activity_version = $1`, old.Version)
			s.exec(`UPDATE seckill.scope_allocation SET stock_layout = nullif($1, '') WHERE activity_version = $2`, c.recorded, old.Version)
			s.sellOne()
			s.sellOne()
			s.exec(`DELETE FROM shop.orders WHERE reservation_id = $1`, s.ids[c.archived])
			if c.archived == 0 { // a closed version misses only the orders of undecided reservations, as after a failover
				s.scope = old
				s.redis.HSet(t.Context(), reservation.DefaultKeyspace.Reservation(old, s.ids[0]), "status", "ENQUEUED")
			}

			task := s.task(reconcile.CheckOrderMissing)
			report := s.mustApprove(task, release)
			if len(report.Results) != 1 || report.Results[0].Outcome != approval.Nothing {
				t.Fatalf("want one refusal: %+v", report.Results)
			}
			if why := report.Results[0].Why.EN; !strings.Contains(why, strings.ReplaceAll(c.advice, "$TASK", strconv.FormatInt(task.ID, 10))) {
				t.Errorf("want %q in: %s", c.advice, why)
			}
		})
	}
}
