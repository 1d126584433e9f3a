package reselling_test

import (
	"fmt"
	"testing"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reconcile"
)

func TestAUnitThatHasMovedServesNoLatePayment(t *testing.T) {
	for moved := range 3 {
		t.Run(fmt.Sprint(moved, " of 2 moved"), func(t *testing.T) {
			s := newSelling(t, 2)
			late, others := s.sell(2), []string{"joe", "kim"}
			s.cancel(late...)
			s.want(s.twice(), "returned=2", 2)
			for _, name := range others {
				s.buy(s.scope, name)
			}
			s.cancel(others[:moved]...)
			next := s.roll()
			for i := range moved {
				s.buy(next, fmt.Sprint("next", i))
			}
			s.cancel(others[moved:]...)
			s.setStatus("PAID", 0, late[:moved]) // the shop accepts these without stock
			s.pay(late[moved:]...)
			s.sweep()
			s.equal("served", len(s.twice().Returned), 2-moved)
			s.want(s.twice(), "", 0)

			s.sql(`UPDATE seckill.order_without_unit SET noted_at = noted_at - $1::interval`, pgstore.UnitPatience)
			report := s.routineRepair()
			s.equal("deficits", len(report.Deficits()), moved)
			s.equal("oversold", report.Summary[reconcile.CheckOversold], min(moved, 1))
		})
	}
}
