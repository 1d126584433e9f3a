package reselling_test

import (
	"testing"

	"github.com/seckill/reconciler/reconcile"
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
