package ledger_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/seckill/reconciler/internal/rules/ledger"
)

type moves = []ledger.Move

func row(total, sold int64) *ledger.Row { return &ledger.Row{Total: total, Sold: sold} }

// rolled is a sale of 100 units that was rolled with 80. Of its first 30 orders, 10 were cancelled before the roll.
func rolled(change func(old, next *ledger.Version)) ledger.Chain {
	chain := ledger.Chain{
		{Number: 1, Successor: 2, Kept: 20, Units: 100, Active: 20, Cancelled: 10},
		{Number: 2, Units: 80},
	}
	change(&chain[0], &chain[1])
	return chain
}

func paidLate(change func(old, next *ledger.Version)) ledger.Chain {
	return rolled(func(old, next *ledger.Version) {
		old.Active, old.Cancelled = 30, 0
		change(old, next)
	})
}

func carried(c ledger.Chain) (all moves) {
	for _, carry := range c.Carries() {
		all = append(all, carry.Move)
	}
	return all
}

func TestRoomAndMoves(t *testing.T) {
	t.Parallel()
	type v = ledger.Version
	for name, c := range map[string]struct {
		chain                 ledger.Chain
		room                  int64
		leftovers, repayments moves
	}{
		"one version":                         {chain: ledger.Chain{{Units: 100, Active: 40}}, room: 60},
		"one version, oversold":               {chain: ledger.Chain{{Units: 100, Active: 101}}, room: -1},
		"a lowered total is no oversale":      {chain: ledger.Chain{{Units: 100, Active: 40, Row: row(30, 40)}}, room: 60},
		"a raised total is no stock":          {chain: ledger.Chain{{Units: 100, Active: 101, Row: row(120, 101)}}, room: -1},
		"a refunded order is active again":    {chain: ledger.Chain{{Units: 99, Withheld: 1, Active: 100, Row: row(100, 100)}}},
		"a withheld unit that is still sold":  {chain: ledger.Chain{{Units: 99, Withheld: 1, Active: 100, Row: row(100, 101)}}, room: -1},
		"more was put back than was withheld": {chain: ledger.Chain{{Units: 102, Withheld: -2, Active: 40, Row: row(100, 40)}}, room: 62},

		"a roll": {chain: rolled(func(_, _ *v) {}), room: 80},
		"cancelled after the roll": {
			chain: rolled(func(old, _ *v) { old.Active, old.Cancelled = 17, 13 }), room: 83, leftovers: moves{{1, 3}},
		},
		"cancelled and not restocked": {
			chain: rolled(func(old, next *v) { old.Active, old.Cancelled, old.Row, next.Row = 17, 13, row(20, 19), row(80, 0) }),
			room:  81, leftovers: moves{{1, 1}},
		},
		"archived orders free no unit": {chain: rolled(func(old, _ *v) { old.Active, old.Cancelled = 5, 0 }), room: 80},
		"an unknown status frees no unit, and causes no debt": {
			chain: rolled(func(old, next *v) { old.Active, old.Unknown, old.Row, next.Row = 15, 5, row(20, 20), row(80, 0) }), room: 85,
		},
		"withheld units of a deleted row stay sold": {chain: rolled(func(old, _ *v) { old.Kept, old.Withheld = 23, 3 }), room: 80},
		"a row that was capped by raising its counter": {
			chain: rolled(func(old, next *v) { old.Row, next.Row = row(100, 100), row(80, 0) }), room: 80,
		},

		"paid late without a view": {chain: paidLate(func(_, _ *v) {}), room: 70, repayments: moves{{1, 10}}},
		"paid late, and the counter missed it": {
			chain: paidLate(func(old, next *v) { old.Row, next.Row = row(20, 20), row(80, 0) }), room: 70, repayments: moves{{1, 10}},
		},
		"paid late from a raised total": {
			chain: paidLate(func(old, next *v) { old.Row, next.Row = row(30, 30), row(80, 0) }), room: 70, repayments: moves{{1, 10}},
		},
		"paid late, and Redis has followed the shop": {
			chain: paidLate(func(old, next *v) { old.Row, next.Row, next.Units, next.Followed = row(30, 30), row(70, 0), 70, 10 }), room: 70,
		},
		"paid late, and repaid": {chain: paidLate(func(old, next *v) { old.Kept, next.Units = 30, 70 }), room: 70},
		"paid late beside four unsold units": {
			chain: paidLate(func(_, next *v) { next.Active = 76 }), room: -6, repayments: moves{{1, 4}},
		},

		"one row under the first version": {chain: rolled(func(old, next *v) { old.Row, next.Active = row(100, 50), 30 }), room: 50},
		"one row under the last version": {
			chain: paidLate(func(_, next *v) { next.Row, next.Active = row(100, 35), 5 }), room: 65, repayments: moves{{1, 10}},
		},
		"one row under each version": {
			chain: rolled(func(old, next *v) { old.Row, next.Row, next.Active = row(100, 50), row(100, 50), 30 }), room: 50,
		},

		"an order that names no version may hold the unit": {
			chain: func() ledger.Chain {
				chain := rolled(func(old, _ *v) { old.Active, old.Cancelled = 17, 13 })
				e := evidenceIn(chain)
				e.Unplaced = 1
				chain = chain.With(e)
				return chain
			}(),
			room: 83, leftovers: moves{{1, 2}},
		},
		"deleted, and free in the old row": {
			chain: rolled(func(old, next *v) { old.Active, old.Cancelled, old.Row, next.Row = 17, 0, row(20, 18), row(80, 0) }),
			room:  82, leftovers: moves{{1, 2}},
		},
		"a leftover covers the debt of another version": {
			chain: ledger.Chain{
				{Number: 1, Successor: 2, Kept: 2, Active: 3},
				{Number: 2, Successor: 3, Kept: 5, Active: 2, Cancelled: 3},
				{Number: 3, Units: 4},
			},
			room: 6, leftovers: moves{{2, 2}},
		},
		"the oldest debt is repaid first": {
			chain: ledger.Chain{{Number: 1, Successor: 2, Kept: 2, Active: 4}, {Number: 2, Successor: 3, Active: 2}, {Number: 3, Units: 3}},
			room:  -1, repayments: moves{{1, 2}, {2, 1}},
		},
	} {
		last := c.chain.Last()
		got := []any{c.chain.Room(), carried(c.chain), c.chain.Repayments(last.Units-last.Active, 0)}
		if diff := cmp.Diff([]any{c.room, c.leftovers, c.repayments}, got); diff != "" {
			t.Errorf("%s: room, leftovers and repayments (-want +got):\n%s", name, diff)
		}
	}
}

func TestACarrySaysWhichRowHasItsUnits(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		old, next *ledger.Row
		delivered int64
		want      []int64 // in the old row, arrived
	}{
		"the old one":                {row(20, 17), row(80, 0), 0, []int64{3, 0}},
		"the new one":                {row(17, 17), row(83, 0), 0, []int64{0, 3}},
		"each has one, one is lost":  {row(18, 17), row(81, 0), 0, []int64{1, 1}},
		"followed as a delivery":     {row(17, 17), row(83, 0), 3, nil},
		"the view lacks the old row": {nil, row(80, 0), 0, []int64{3, 0}},
	} {
		chain := rolled(func(old, next *ledger.Version) {
			old.Active, old.Cancelled, old.Row, old.Layout = 17, 13, c.old, ledger.SeparateLayout
			next.Row = c.next
			next.Units += c.delivered
		})
		if c.old != nil { // an earlier repayment must not hide the units that have arrived
			chain[1].RepaidInRow = 3
		}
		var got []int64
		for _, carry := range chain.Carries() {
			got = append(got, carry.InOldRow(), carry.Arrived)
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestAddedStockPaysADebtFirst(t *testing.T) {
	t.Parallel()
	soldOut := paidLate(func(_, next *ledger.Version) { next.Active = 80 })
	for added, want := range map[int64]int64{0: 0, 4: 4, 10: 10, 25: 10} {
		if got := (ledger.Sale{Version: soldOut.Last(), Chain: soldOut}).Plan(false, ledger.Permission{Adding: added}).Repaid(); got != want {
			t.Errorf("%d added: %d repaid, want %d", added, got, want)
		}
	}
}

func TestChainOf(t *testing.T) {
	t.Parallel()
	versions := []ledger.Version{{Number: 0, Successor: 1}, {Number: 1, Successor: 3}, {Number: 2}, {Number: 3}, {Number: 4, Successor: 9}}
	for number, want := range map[int64][]int64{0: {0, 1, 3}, 1: {0, 1, 3}, 2: {2}, 3: {0, 1, 3}, 4: {4}, 9: nil} {
		var got []int64
		for _, v := range ledger.ChainOf(versions, number) {
			got = append(got, v.Number)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("version %d (-want +got):\n%s", number, diff)
		}
	}
}

func TestRowsThatAreMissingOrEqualByChanceAreNotShared(t *testing.T) {
	t.Parallel()
	type v = ledger.Version
	for name, chain := range map[string]ledger.Chain{
		"the new row was forgotten":        rolled(func(old, _ *v) { old.Row = row(20, 20) }),
		"the old row was deleted":          rolled(func(_, next *v) { next.Row, next.Active = row(80, 5), 5 }),
		"it was deleted beside a big one":  rolled(func(_, next *v) { next.Row, next.Active = row(580, 5), 5 }),
		"one has refunded as many":         rolled(func(old, next *v) { old.Row, next.Row, next.Units, next.Cancelled = row(20, 20), row(20, 20), 20, 20 }),
		"both versions have sold the same": rolled(func(old, next *v) { old.Row, next.Row, next.Units, next.Active = row(20, 20), row(20, 20), 20, 20 }),
	} {
		if chain.SharesRow() {
			t.Errorf("%s: the row counts as shared", name)
		}
	}
}

func TestShortfall(t *testing.T) {
	t.Parallel()
	type v = ledger.Version
	for name, c := range map[string]struct {
		chain        ledger.Chain
		number, want int64
	}{
		"its units have moved":      {paidLate(func(_, _ *v) {}), 1, 10},
		"they were repaid":          {paidLate(func(old, _ *v) { old.Kept, old.Row = 30, row(20, 20) }), 1, 0},
		"archived orders hold them": {rolled(func(old, next *v) { old.Active, old.Row, next.Row = 5, row(22, 22), row(80, 0) }), 1, 2},
		"the shop lacks them":       {ledger.Chain{{Number: 1, Units: 10, Active: 9, Row: row(7, 7)}}, 1, 2},
		"the shop is not visible":   {ledger.Chain{{Number: 1, Units: 10, Active: 11}}, 1, 0},
		"an old row has sold them": {ledger.Chain{
			{Number: 1, Successor: 2, Kept: 25, Active: 25, Row: row(20, 25)},
			{Number: 2, Units: 75, Active: 74, Row: row(76, 74)},
		}, 2, 3},
	} {
		if got := c.chain.Shortfall(c.number); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestWhatARollMoves(t *testing.T) {
	t.Parallel()
	sale := ledger.Version{Units: 10, Active: 4}
	visible := ledger.Version{Units: 10, Active: 4, Row: row(10, 4)}
	for name, c := range map[string]struct {
		ending ledger.Ending
		want   int64
	}{
		"all that is available":          {ledger.Ending{Version: sale, Available: 6, Unheld: 6}, 6},
		"not what a withdrawal awaits":   {ledger.Ending{Version: sale, Available: 6, Unheld: 6, Owed: 2}, 4},
		"unless the shop has it free":    {ledger.Ending{Version: visible, Available: 6, Unheld: 6, Owed: 2, Registered: 10}, 6},
		"not what was added by hand":     {ledger.Ending{Version: sale, Available: 9, Unheld: 6}, 6},
		"not what a waiting order lacks": {ledger.Ending{Version: ledger.Version{Units: 10, Active: 5}, Available: 6, Unheld: 6}, 5},
	} {
		if got := c.ending.Unsold(); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

// The version has sold 10 of the 80 units in its row, and its predecessor has had 5 late payments.
func TestARollSplitsTheReferenceRow(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		old, own *ledger.Row
		repaid   int64
		want     ledger.Split
	}{
		"the shop has moved them":  {row(25, 25), row(75, 10), 5, ledger.Split{Kept: 10, Total: 65, OnSale: 65}},
		"they are doubtful":        {row(25, 25), row(80, 10), 5, ledger.Split{Kept: 10, Doubtful: 5, Total: 65, OnSale: 65}},
		"beside a delivery":        {row(25, 25), row(90, 10), 5, ledger.Split{Kept: 10, Doubtful: 5, Total: 75, OnSale: 75}},
		"the shop has sold some":   {row(25, 25), row(80, 78), 5, ledger.Split{Kept: 75, Doubtful: 2}},
		"the old row is overdrawn": {row(20, 25), row(80, 10), 5, ledger.Split{Kept: 10, Total: 70, OnSale: 65, RepaidInRow: 5}},
		"and not yet repaid":       {row(20, 25), row(80, 10), 0, ledger.Split{Kept: 10, Total: 70, OnSale: 65}},
	} {
		chain := ledger.Chain{
			{Number: 1, Successor: 2, Layout: ledger.ReferenceLayout, Kept: 20 + c.repaid, Active: 25, Row: c.old},
			{Number: 2, Units: 80 - c.repaid, RepaidInRow: c.repaid, Active: 10, Row: c.own},
		}

		if got := chain.Split(*c.own, 80-c.repaid); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

// The row read 100/20 when its version closed.
func TestTheTotalsOfARoll(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		old, next *ledger.Row
		totals    *ledger.Totals
		change    int64
	}{
		"after step 1":                 {old: row(100, 20), totals: &ledger.Totals{Old: 20, New: 80}},
		"after another cancellation":   {old: row(100, 19), totals: &ledger.Totals{Old: 19, New: 81}},
		"only the old row is capped":   {old: row(20, 20), totals: &ledger.Totals{Old: 20, New: 80}},
		"after step 2":                 {old: row(20, 20), next: row(80, 0)},
		"the new total is too low":     {old: row(20, 20), next: row(70, 0), change: -10},
		"the new total is too high":    {old: row(20, 20), next: row(100, 0), change: 20},
		"the old row is deleted":       {next: row(70, 0), change: -10},
		"one row, under the new":       {next: row(100, 20)},
		"one row, under both versions": {old: row(100, 20), next: row(100, 20)},
	} {
		readings := ledger.RollReadings{Closed: row(100, 20), Old: c.old, New: c.next}

		if diff := cmp.Diff([]any{c.totals, c.change}, []any{readings.Totals(), readings.TotalsChange()}); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}
