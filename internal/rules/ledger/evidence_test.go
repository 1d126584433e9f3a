package ledger_test

import (
	"testing"

	"github.com/seckill/reconciler/internal/rules/ledger"
)

// evidenceIn returns the rows and orders that a test has written into a chain.
func evidenceIn(chain ledger.Chain) ledger.Evidence {
	e := ledger.Evidence{Rows: map[int64]ledger.Row{}}
	for _, v := range chain {
		e.Count(v.Number, ledger.Orders{Active: v.Active, Cancelled: v.Cancelled, Unknown: v.Unknown})
		if v.Row != nil {
			e.Rows[v.Number] = *v.Row
		}
	}

	return e
}

func TestOnlyAFinalVersionWithOrdersLosesARowOfZero(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct {
		row     ledger.Row
		active  int64
		final   bool
		deleted bool
	}{
		"reset after the sale":  {active: 2, final: true, deleted: true},
		"reset during the sale": {active: 2},
		"without orders":        {final: true},
		"sold out":              {row: ledger.Row{Total: 2, Sold: 2}, active: 2, final: true},
		"no unit is free":       {row: *ledger.FreeRow(0), active: 2, final: true},
	} {
		chain := ledger.Chain{{Number: 1, Units: 2, Active: c.active, Row: &c.row}}
		e := evidenceIn(chain)
		e.Final = map[int64]bool{1: c.final}

		if _, found := chain.With(e).RowOf(1); found == c.deleted {
			t.Errorf("%s: found is %t", name, found)
		}
	}
}

// Version 1 has sold 20 of 100 units, and version 2 has the other 80.
func TestWhichRowServesARolledSale(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct {
		old, next *ledger.Row
		want      [2]int64 // for each version; 0: none
	}{
		"a row per version":       {row(20, 20), row(80, 0), [2]int64{1, 2}},
		"one row under the first": {row(100, 20), nil, [2]int64{1, 1}},
		"one row under the last":  {nil, row(100, 20), [2]int64{2, 2}},
		"only the free units":     {nil, ledger.FreeRow(80), [2]int64{2, 2}},
		"the new row is missing":  {row(20, 20), nil, [2]int64{1, 0}},
		"the old row is deleted":  {nil, row(80, 0), [2]int64{0, 2}},
		"no row":                  {},
	} {
		chain := ledger.Chain{{Number: 1, Successor: 2, Kept: 20, Active: 20, Row: c.old}, {Number: 2, Units: 80, Row: c.next}}

		for i, want := range c.want {
			if got, found := chain.RowOf(int64(i + 1)); got != want || found != (want > 0) {
				t.Errorf("%s: version %d has the row of version %d, want %d", name, i+1, got, want)
			}
		}
	}
}
