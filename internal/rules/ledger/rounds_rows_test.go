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

// Both rounds have 5 active orders and show a row of 20/5. The first has 3 cancelled orders too.
func TestAnEqualRowIsARoundsOwnOnlyAfterARoll(t *testing.T) {
	for rolled, want := range map[bool]int64{true: 3, false: 0} {
		row := &ledger.Row{Total: 20, Sold: 5}
		rounds := ledger.Rounds{
			{Quota: 8, Rolled: rolled, Active: 5, Cancelled: 3, Row: row},
			{Quota: 20, Active: 5, Row: row, Available: 15},
		}
		if got := rounds.CancelledOffSale().InOldRows; got != want {
			t.Errorf("rolled %t: %d units are in an old row, want %d", rolled, got, want)
		}
	}
}
