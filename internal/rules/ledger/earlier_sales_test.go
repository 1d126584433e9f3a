package ledger_test

import (
	"testing"

	"github.com/seckill/reconciler/internal/rules/ledger"
)

// Earlier versions have sold 30 of 100 units. The chain has the other 70, and 10 orders.
func TestEarlierSalesLeaveAnInheritedRow(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct {
		total, sold, withheld int64
		earlier               int64
	}{
		"nothing else happened":             {total: 100, sold: 40, earlier: 30},
		"staff sold a unit":                 {total: 100, sold: 41, earlier: 30},
		"a delivery":                        {total: 105, sold: 40, earlier: 30},
		"a delivery beside a withheld unit": {total: 105, sold: 41, withheld: 1, earlier: 30},
		"an earlier order was cancelled":    {total: 100, sold: 39, earlier: 29},
		"the row was reset":                 {total: 70, sold: 10},
		"a reset row misses an order":       {total: 75, sold: 9},
		"sold units were put on sale again": {total: 70, sold: 40},
	} {
		row := ledger.Row{Total: c.total, Sold: c.sold}

		for _, inherited := range []bool{true, false} {
			want := row
			if inherited {
				want = ledger.Row{Total: c.total - c.earlier, Sold: c.sold - c.earlier}
			}

			for _, chain := range []ledger.Chain{
				{{Number: 2, Units: 70 - c.withheld, Withheld: c.withheld, Active: 10, Row: &row}},
				{{Number: 2, Successor: 3, Units: 70, Kept: 6, Active: 4, Cancelled: 2}, {Number: 3, Units: 64 - c.withheld, Withheld: c.withheld, Active: 6, Row: &row}},
			} {
				chain[0].RowServedEarlier = inherited
				chain = chain.With(evidenceIn(chain))

				if got := *chain.Last().Row; got != want {
					t.Errorf("%s, %d versions, inherited %t: %v, want %v", name, len(chain), inherited, got, want)
				}
			}
		}
	}
}
