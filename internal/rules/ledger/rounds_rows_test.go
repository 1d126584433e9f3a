package ledger_test

import (
	"testing"

	"github.com/seckill/reconciler/internal/rules/ledger"
)

func TestEqualRowsCountOnceUnlessEachMatchesItsOrders(t *testing.T) {
	round := func(orders, total, sold int64) ledger.Round {
		return ledger.Round{Version: ledger.Version{Orders: ledger.Orders{Active: orders}, Row: &ledger.Row{Total: total, Sold: sold}}}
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
			{Version: ledger.Version{Quota: 8, Rolled: rolled, Orders: ledger.Orders{Active: 5, Cancelled: 3}, Row: row}},
			{Version: ledger.Version{Quota: 20, Orders: ledger.Orders{Active: 5}, Row: row}, Available: 15},
		}
		if got := rounds.CancelledOffSale().InOldRows; got != want {
			t.Errorf("rolled %t: %d units are in an old row, want %d", rolled, got, want)
		}
	}
}

// adviseAfterSalesByHand returns the units that the advice moves to version 2 until it ends. Version 1 has kept 10 of 40
// units for its orders, and the shop had sold others by hand. After the roll, it has restocked some of 4 cancelled orders.
func adviseAfterSalesByHand(byHand, restocked int64, lowered bool) (moved int64) {
	atRoll := ledger.Row{Total: 40, Sold: 10 + byHand}
	old := ledger.Row{Total: atRoll.Total, Sold: atRoll.Sold - restocked}
	if lowered {
		old.Total = atRoll.Sold
	}

	current := ledger.Row{Total: atRoll.Unsold()}
	rounds := ledger.Rounds{
		{Version: ledger.Version{Quota: 10, Rolled: true, Orders: ledger.Orders{Active: 6, Cancelled: 4}, Row: &old}, AtRoll: atRoll},
		{Version: ledger.Version{Quota: 30, Withheld: byHand, Row: &current}, Available: current.Total},
	}

	for range 5 {
		units := rounds.CancelledOffSale().InOldRows
		old.Total -= units
		current.Total += units
		rounds[1].Quota += units
		rounds[1].Available += units
		rounds[1].Added += units
		rounds[1].Advised += units
		moved += units
	}
	return moved
}

func TestRestockedUnitsAreFoundBesideSalesByHand(t *testing.T) {
	for byHand := range int64(25) {
		for restocked := range int64(5) {
			if got := adviseAfterSalesByHand(byHand, restocked, true); got != restocked {
				t.Errorf("%d sold by hand: the advice moves %d of %d restocked units", byHand, got, restocked)
			}
			if got := adviseAfterSalesByHand(byHand, restocked, false); got > restocked {
				t.Errorf("%d sold by hand, and the old total is not lowered: the advice moves %d units, but %d are restocked", byHand, got, restocked)
			}
		}
	}
}
