package reselling_test

import (
	"fmt"
	"testing"

	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// resold is a sold-out sale in which joe has bought the unit of ann's cancelled order.
func resold(t *testing.T) *sale {
	t.Helper()
	s := newSale(t, "ann", "bob", "eve", "tim")
	s.cancel("ann")
	s.want(s.twice(), "returned=1", 1)
	s.buy(s.scope, "joe")
	return s
}

func (s *sale) routineRepair() *reconcile.Report {
	s.t.Helper()
	return s.compare(reconcile.Options{AwaitLatePayments: true, Repair: &reconcile.RepairOptions{Actor: "test", Approve: func(int) bool { return true }}})
}

// A failover loses eve's purchase, so joe gets her unit. The quota admits him, because ann has cancelled.
func TestAnOrderWithinTheQuotaGetsACancelledOrdersUnitQuietly(t *testing.T) {
	for _, resells := range []bool{false, true} {
		t.Run(fmt.Sprint("resells=", resells), func(t *testing.T) {
			s := newSelling(t, 4)
			s.settings.Returns.Enabled = resells
			for _, name := range []string{"ann", "bob", "tim"} {
				s.buy(s.scope, name)
			}

			promote := s.replica("tim")
			s.buy(s.scope, "eve")
			promote()
			keys := reservation.DefaultKeyspace
			s.do("del", keys.Reservation(s.scope, "eve"), keys.User(s.scope, "eve"), keys.Request(s.scope, "eve"))
			s.cancel("ann")
			s.buy(s.scope, "joe")

			s.equal("while eve waits", s.routineRepair().Verdict, reconcile.VerdictConsistent)
			s.equal("the orders that status names", s.longWaits(), []int{0, 0})
			s.want(s.twice(), "returned=1", 0)
			s.equal("eve's reservation", s.status(s.scope, "eve"), "ORDER_CREATED")
			s.wantClean()

			s.cancel("bob")
			s.twice()
			s.equal("whether a unit that no order needs is on sale", s.available() == 1, resells)
		})
	}
}

// longWaits counts the covered and the uncovered orders that have long waited for a unit.
func (s *sale) longWaits() []int {
	s.t.Helper()
	covered, uncovered, err := s.keeper().LongWaits(s.t.Context())
	s.must(err)
	return []int{len(covered), len(uncovered)}
}
