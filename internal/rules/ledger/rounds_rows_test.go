package ledger_test

import (
	"testing"

	"github.com/seckill/reconciler/internal/rules/ledger"
)

func TestEqualRowsCountOnceUnlessEachMatchesItsOrders(t *testing.T) {
	round := func(orders, total, sold int64) ledger.Round {
		return ledger.Round{Active: orders, Row: &ledger.Row{Total: total, Sold: sold}}
	}

	for name, c := range map[string]struct {
		rounds ledger.Rounds
		want   int64
	}{
		"one row under each version":    {ledger.Rounds{round(25, 100, 20), round(0, 100, 20)}, -5},
		"two sold-out rows and a third": {ledger.Rounds{round(100, 100, 100), round(100, 100, 100), round(21, 20, 21)}, 0},
	} {
		if got, counted := c.rounds.SoldWithoutOrder(); !counted || got != c.want {
			t.Errorf("%s: %d units are sold without an order, want %d", name, got, c.want)
		}
	}
}

func TestEveryOtherOverdrawnRowIsSubtracted(t *testing.T) {
	overdrawn := ledger.Row{Total: 20, Sold: 25}
	fresh := ledger.Row{Total: 80}

	for name, c := range map[string]struct {
		rows   []ledger.Row // by version; the last is judged
		orders []int64
		free   int64
	}{
		"one row under two versions":       {[]ledger.Row{overdrawn, overdrawn}, []int64{12, 13}, -5},
		"one row under three":              {[]ledger.Row{overdrawn, overdrawn, overdrawn}, []int64{12, 13, 0}, -5},
		"one row that was reset":           {[]ledger.Row{overdrawn, overdrawn}, []int64{12, 25}, -5},
		"two equal old rows":               {[]ledger.Row{overdrawn, overdrawn, fresh}, []int64{25, 25, 0}, 70},
		"likewise, with some sold by hand": {[]ledger.Row{overdrawn, overdrawn, fresh}, []int64{22, 24, 0}, 70},
		"likewise, with half sold by hand": {[]ledger.Row{overdrawn, overdrawn, fresh}, []int64{12, 13, 0}, 70},
		"an old row equals the own":        {[]ledger.Row{overdrawn, overdrawn}, []int64{25, 25}, -10},
	} {
		e := ledger.Evidence{Rows: map[int64]ledger.Row{}}
		for i, row := range c.rows {
			e.Rows[int64(i)] = row
			e.Count(int64(i), ledger.Orders{Active: c.orders[i]})
		}

		if got := (ledger.Version{Number: int64(len(c.rows) - 1)}).With(e).Free(); got != c.free {
			t.Errorf("%s: %d units are free, want %d", name, got, c.free)
		}
	}
}
