package inspect

import (
	"fmt"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stores/pgstore"
)

func TestLeftoversReplaceTheAllClear(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct {
		reference                bool
		arrived, unproven, ready int64
	}{
		"shop.stock":           {reference: true, ready: 5},
		"still in the old row": {},
		"in the newest row":    {arrived: 5, ready: 5},
		"there, but unproven":  {arrived: 5, unproven: 1},
	} {
		var f facts
		f.Rolled.Leftovers = []pgstore.Leftover{{Reference: c.reference, Carry: ledger.Carry{Move: ledger.Move{Units: 5}, Arrived: c.arrived, Unproven: c.unproven}}}

		h := StatusSummary{Next: next(nil)}
		f.addLeftovers(&h)

		if h.Next.Short.EN != "5 units of rolled versions are not on sale." || h.Next.Level != Good || h.Leftovers[0].Ready() != c.ready {
			t.Errorf("%s: %+v, with %d units ready", name, h.Next, h.Leftovers[0].Ready())
		}
	}
}

func TestShopStockIsMovedByHandOnlyBeforeAFollow(t *testing.T) {
	t.Parallel()

	for _, needsFollow := range []bool{false, true} {
		carry := ledger.Carry{Move: ledger.Move{Units: 5}, Unproven: 5, NeedsFollow: needsFollow}
		advice := fmt.Sprint(Leftover{Reference: true, Carry: carry}.Advice())

		if strings.Contains(advice, "first move 5 units") != needsFollow || strings.Contains(advice, "--follow") != needsFollow {
			t.Errorf("with NeedsFollow %t, the advice is: %s", needsFollow, advice)
		}
	}
}

func TestLeftoversAreListedOnceTheDaemonFailsToMoveThem(t *testing.T) {
	t.Parallel()

	for stalled, listed := range map[int64]int{0: 0, 5: 1} {
		var f facts
		f.Config.Returns.Enabled = true
		f.lease.Held = true
		f.Mode.Configured = config.ModeAct
		f.Rolled.Leftovers = []pgstore.Leftover{{Reference: true, Carry: ledger.Carry{Move: ledger.Move{Units: 5}, Automatic: 5}}}
		f.seen.Stock = &pgstore.StockImpact{Unsold: []pgstore.SaleImpact{{Units: 5, Leftover: stalled}}}

		var h StatusSummary
		f.addLeftovers(&h)

		if len(h.Leftovers) != listed {
			t.Errorf("with %d stalled units, the summary lists %+v", stalled, h.Leftovers)
		}
	}
}
