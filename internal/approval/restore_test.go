package approval_test

import (
	"testing"

	"github.com/seckill/reconciler/internal/approval"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/reservation"
)

// Late orders take their own bucket's units first. With fill_deficit, another bucket gives exactly what is missing.
func TestLateOrdersDrawOnOtherBuckets(t *testing.T) {
	t.Parallel()
	const orders = 3
	for name, c := range map[string]struct {
		fill       string
		own, other int64 // available units
		otherHeld  bool
		moved      int64
	}{
		"enough of its own":  {fill: config.FillAuto, own: orders, other: units},
		"some of its own":    {fill: config.FillAuto, own: 1, other: units, moved: 2},
		"sold out":           {fill: config.FillAuto, other: units, moved: orders},
		"too few in total":   {fill: config.FillAuto, own: 1, other: 1, moved: 1},
		"both sold out":      {fill: config.FillAuto},
		"other bucket held":  {fill: config.FillAuto, other: units, otherHeld: true},
		"filling turned off": {fill: "off", own: 1, other: units},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, func(settings *config.Config) { settings.Transfer.FillDeficit = c.fill })
			for range orders {
				id := s.reserve("ENQUEUED", "RELEASE_PENDING")
				s.release(id)
				s.mustOrder(id)
			}
			for range units - c.own {
				s.reserve()
			}
			s.sibling(units)
			other := *s
			other.scope.Bucket = 1
			for range units - c.other {
				other.reserve()
			}
			if c.otherHeld {
				if err := s.daemon.Postgres.Registry.HoldScopes(t.Context(), []reservation.Scope{other.scope}, "operator", "recount"); err != nil {
					t.Fatal(err)
				}
			}

			report := s.mustApprove(s.task(reservation.TaskOrderAfterRelease), all)
			served := int(c.own + c.moved)
			if got := report.Counts(); got[approval.Applied] != served || got[approval.Refused] != orders-served {
				t.Errorf("want %d orders served and the others refused, got %+v", served, report.Results)
			}
			if report.Resolved != (served == orders) {
				t.Errorf("resolved = %t with %d of %d orders served", report.Resolved, served, orders)
			}
			if stock := s.stock(); stock[0] != 0 || stock[1] != units+c.moved {
				t.Errorf("%d units are available and %d reserved, want 0 and %d", stock[0], stock[1], units+c.moved)
			}
			other.wantStock(c.other-c.moved, units-c.other, 0)
		})
	}
}
