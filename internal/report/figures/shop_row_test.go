package figures

import (
	"slices"
	"testing"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reservation"
)

// countingShop is a [modelSKU] with a stock table, in which staff sell units and write some off.
type countingShop struct {
	modelSKU

	layout string
	rows   []ledger.Row // by version, or only one

	byStaff, writtenOff Count
}

func (s *countingShop) oneRow() bool {
	return s.layout == "newest" || s.layout == "first" || s.layout == "each"
}

func (s *countingShop) play(event string) bool {
	row := &s.rows[len(s.rows)-1]

	switch event {
	case "followed", "withheld":
		row.Sold++
		s.byStaff++
		s.takeOut(transfer.SupplyKind(event))
	case "write off":
		row.Total--
		s.writtenOff++
		s.takeOut(transfer.Followed)
	case "sell":
		row.Sold++
		return s.modelSKU.play(event)
	case "resell":
		return s.resell()
	case "roll":
		s.roll(row)
	}

	return true
}

func (s *countingShop) takeOut(kind transfer.SupplyKind) {
	last := len(s.orders) - 1
	s.stock.Scopes[last].Withdrawn++
	s.stock.Adjustments = append(s.stock.Adjustments, pgstore.Adjustment{Version: int64(last + 1), Kind: kind, Units: -1})
	s.snapshots[last].Initial--
	s.snapshots[last].Available--
	s.available--
}

func (s *countingShop) resell() bool {
	oldest := slices.IndexFunc(s.orders, func(o Orders) bool { return o.Active > 0 })
	if oldest < 0 {
		return false
	}

	newest := len(s.rows) - 1
	s.rows[min(oldest, newest)].Sold--
	s.rows[min(oldest, newest)].Total--
	s.rows[newest].Total++

	return s.modelSKU.play("resell")
}

func (s *countingShop) roll(row *ledger.Row) {
	closing := *row
	record := pgstore.RollRecord{Layout: ledger.SharedLayout, ClosingRow: &closing}

	if !s.oneRow() {
		record.Layout = ledger.SeparateLayout
		row.Total = row.Sold
		s.rows = append(s.rows, ledger.Row{Total: closing.Total - closing.Sold})
	}

	s.stock.Rolls[int64(len(s.orders))] = record
	s.modelSKU.play("roll")
}

func (s *countingShop) view() map[reservation.VersionID]pgstore.ShopCounter {
	shown := map[reservation.VersionID]pgstore.ShopCounter{}

	for i, b := range s.stock.Scopes {
		hidden := map[string]bool{"newest": b.Moved, "dropped": b.Moved, "first": i > 0}
		if row := s.rows[min(i, len(s.rows)-1)]; !hidden[s.layout] {
			shown[b.Scope.VersionID()] = pgstore.ShopCounter{Total: row.Total, Sold: row.Sold}
		}
	}

	return shown
}

func TestARollChangesNoTotalAfterSalesWithoutAnOrder(t *testing.T) {
	t.Parallel()

	const (
		units   = 10
		longest = 5
	)

	var explore func(layout string, history []string)
	explore = func(layout string, history []string) {
		s := &countingShop{modelSKU: modelSKU{available: units}, layout: layout, rows: []ledger.Row{{Total: units}}}
		s.stock.Rolls = map[int64]pgstore.RollRecord{}
		s.open(units)

		for _, event := range history {
			if !s.play(event) {
				return
			}
		}
		s.stock.Rows = s.view()

		want := Units{
			Offered: units, Withdrawn: s.byStaff + s.writtenOff, SoldWithoutOrder: s.byStaff,
			Sold: Count(s.sold), Unpaid: Count(s.sold), Left: Count(s.available),
		}
		if got := s.table().Chain(s.stock.Scopes[0].Scope.VersionID()).Units; got != want {
			t.Fatalf("%s, %q: %+v, want %+v", layout, history, got, want)
		}

		if len(history) < longest {
			for _, event := range []string{"sell", "resell", "followed", "withheld", "write off", "roll"} {
				explore(layout, append(slices.Clip(history), event))
			}
		}
	}

	for _, layout := range []string{"newest", "first", "each", "per version", "dropped"} {
		explore(layout, nil)
	}
}

func TestAnEarlierRoundTurnsNoWriteOffIntoASale(t *testing.T) {
	t.Parallel()

	for _, history := range [][]string{{"sell", "write off"}, {"write off", "roll"}, {"sell", "roll", "write off"}, {"roll", "write off", "roll"}} {
		s := &countingShop{modelSKU: modelSKU{available: 70}, layout: "newest", rows: []ledger.Row{{Total: 100, Sold: 30}}}
		s.stock.Rolls = map[int64]pgstore.RollRecord{}
		s.stock.RowServedEarlier = map[int64]bool{1: true, 2: true, 3: true}
		s.open(70)

		for _, event := range history {
			s.play(event)
		}
		s.stock.Rows = s.view()

		if got := s.table().Chain(s.stock.Scopes[0].Scope.VersionID()).Units; got.Total() != 69 || got.SoldWithoutOrder != 0 {
			t.Errorf("%q: %+v", history, got)
		}
	}
}

// Units that only the roll finds gone may also be orders that Redis has lost, so they do not count as sales.
func TestUnitsThatOnlyTheRollMissesStayInTheTotal(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct{ left, held Count }{
		"staff sold five":           {left: 80},
		"five orders are missing":   {left: 75},
		"five were never restocked": {left: 75, held: 5},
	} {
		stock := Stock{SKUStock: pgstore.SKUStock{Kept: map[int64]int64{0: 25}}}
		old := Counted{Buckets: []pgstore.RegisteredScope{{Total: 100, Moved: true, Successor: 1}}, Units: Units{Sold: 20, Left: c.left, HeldByCancelled: c.held}}
		next := Counted{Buckets: []pgstore.RegisteredScope{{Scope: reservation.Scope{Version: 1}, Total: 75}}}

		got := Join(stock, []Counted{old, next})[0].Units
		if got.Total() != 25 || got.SoldWithoutOrder != 0 || got.HeldByCancelled != c.held {
			t.Errorf("%s: %+v", name, got)
		}
	}
}
