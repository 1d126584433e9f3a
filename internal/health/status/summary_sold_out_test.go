package status

import (
	"fmt"
	"testing"

	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// A trouble notifies when its key is new, and again when its count of affected buyers or units has grown.
func TestSoldOutSKUsWithCancelledOrdersAreOneTroubleThatDoesNotGrow(t *testing.T) {
	t.Parallel()

	f := healthy()
	scope := f.Scopes[0].Scope
	keys := map[string]bool{}

	for sku := range 200 {
		scope.SKUID = fmt.Sprint("sku-", sku)
		f.addTask(reconcile.CheckCancelledHoldsStock, reservation.CauseSoldOut, 3)
		f.tasks[sku].Scope = scope.Tag()

		troubles := f.summary().Troubles()
		if len(troubles) != 1 || len(troubles[0].Affected) > 0 {
			t.Fatalf("with %d SKUs, the troubles are %+v", sku+1, troubles)
		}
		keys[troubles[0].Key] = true
	}

	if len(keys) != 1 {
		t.Errorf("it notifies of %v", keys)
	}
}
