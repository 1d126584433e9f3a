package ledger_test

import (
	"slices"
	"testing"

	"github.com/seckill/reconciler/internal/rules/ledger"
)

// breakUnit lowers the newest total. Unlike after [shop.writeOff], nobody tells Redis.
func (s *shop) breakUnit() bool {
	r := s.row(s.last)
	if s.shelf <= 0 || r.sold >= r.total {
		return false
	}

	r.total--
	s.shelf--
	s.past |= writtenOff | lostUnit

	return true
}

// refund cancels an order whose goods do not come back.
func (s *shop) refund() bool {
	s.restocks = false
	defer func() { s.restocks = true }()

	return s.undo(s.last)
}

// payWithoutDeducting is a late payment in a sold-out sale that the shop's row never learns of.
func (s *shop) payWithoutDeducting() bool {
	v := s.onSale()
	if v.returned == 0 || v.holding > 0 || s.available() > 0 {
		return false
	}

	v.returned--
	v.paid++
	s.shelf--

	return true
}

func counterShops() (all []habits) {
	for _, t := range []table{rowPerVersion, oneRowUnderFirst, oneRowUnderNewest} {
		all = append(all, habits{table: t, restocks: true, resells: true})
	}

	return all
}

var lossEvents = append(eventsNamed("look, sell, roll, undo v1, undo v2, deliver"), event{"break", (*shop).breakUnit}, event{"refund", (*shop).refund})

func TestAWriteOffHoldsBackOnlyTheUnitsThatAreGone(t *testing.T) {
	t.Parallel()

	for _, h := range counterShops() {
		visitStates(t, h, lossEvents, 6, func(s shop) string {
			before := s.available()
			s.runDaemon()

			switch asks := slices.Contains(s.tasks(), "offers_too_many"); {
			case s.available() > max(before, s.shelf):
				return "puts units on sale that the shop lacks"
			case asks != (s.available() > s.shelf) && s.last == 0:
				return "asks an operator needlessly, or fails to"
			case s.onSale().holding > 0:
				return "leaves the units of cancelled orders off sale"
			case s.last == 0 && s.available() < min(s.shelf, s.unsoldQuota()):
				return "offers too few"
			case s.chain().Room() < 0, s.past&overreached != 0:
				return "miscounts the stock"
			default:
				return ""
			}
		})
	}
}

func TestNoAdditionOffersMoreThanTheShelf(t *testing.T) {
	t.Parallel()

	for _, h := range counterShops() {
		visitStates(t, h, lossEvents, 6, func(s shop) string {
			carried := s.chain().Add(1).Units() > 0

			switch added := s.add(1); {
			case carried, s.chain().Layout() == ledger.UnknownLayout:
				return ""
			case added && s.available()+s.onSale().holding > s.shelf:
				return "accepts a unit that the shop lacks"
			case !added && s.past&lostUnit == 0 && s.row(0).total > s.counted && s.last == 0 && s.available()+s.onSale().holding < s.shelf:
				return "refuses a delivered unit"
			default:
				return ""
			}
		})
	}
}

// A row of 20/4 has 16 units free, and the version has 6 without an order. So 10 fit, and one more for each that nobody can buy.
func TestAnAdditionReliesOnlyOnIdleUnitsThatStoodStill(t *testing.T) {
	t.Parallel()

	v := ledger.Version{Number: 1, Units: 10, Active: 4, Row: &ledger.Row{Total: 20, Sold: 4}}
	for idle := range int64(7) {
		for unsteady, want := range map[bool]int64{false: 10 + idle, true: 10} {
			sale := ledger.Sale{Version: v, Chain: ledger.Chain{v}, Idle: idle, Unsteady: unsteady}

			if got := sale.Addable(true, 20); got != want {
				t.Errorf("%d idle units, unsteady %t: %d fit", idle, unsteady, got)
			}
		}
	}
}

func TestOnlyLatePaymentsThatHaveTheirGoodsAreCovered(t *testing.T) {
	t.Parallel()

	possible := append(eventsNamed("look, sell, undo v1, pay late v1"), event{"pay without deducting", (*shop).payWithoutDeducting})
	for _, h := range slices.Concat(warehouses(true), warehouses(false)) {
		visitStates(t, h, possible, 11, func(s shop) string {
			notDeducted := s.onSale().active() - s.row(0).sold
			oversold := slices.Contains(s.tasks(), "oversold")

			switch {
			case h.showsFree && notDeducted > -s.unsoldQuota(): // a limit: the row has overstated its free units since an earlier payment
				return ""
			case s.shelf < 0 && !oversold:
				return "hides an oversale"
			case oversold && notDeducted == 0 && (!h.showsFree || h.stored > 1):
				return "calls a shop oversold that has the goods"
			default:
				return ""
			}
		})
	}
}

func TestOnlyAMissingRestockLowersTheTally(t *testing.T) {
	t.Parallel()

	harmless := append(eventsNamed("look, sell, roll, undo v1, undo v2, pay late v1, pay late v2"), event{"ship", (*shop).ship})
	for _, showsFree := range []bool{true, false} {
		h := habits{table: oneRowUnderNewest, restocks: true, resells: true, stored: 20, showsFree: showsFree, ships: showsFree}
		start := afterTwoSales(h)
		before := start.chain().Tally()

		visitStates(t, h, harmless, 5, func(s shop) string {
			var want int64
			for more := true; more; want++ {
				if fall, known := s.chain().Tally().FallSince(&before); !known || fall != want {
					return "the tally does not fall by the orders without a restock"
				}
				more = s.refund()
			}

			return ""
		})
	}
}

// Version 1 had 50 units and 20 orders, and withheld 8. Version 2 got the other 22.
func TestLeftBehindUnitsAreNamedAsFarAsTheyFit(t *testing.T) {
	t.Parallel()

	for _, c := range []struct{ free, added, want int64 }{{22, 0, 0}, {24, 0, 2}, {122, 0, 8}, {122, 3, 5}, {122, 8, 0}, {122, 50, 0}} {
		chain := ledger.Chain{
			{Number: 1, Successor: 2, Units: 42, Kept: 28, Withheld: 8, Active: 20},
			{Number: 2, Units: 22 + c.added, Row: ledger.FreeRow(c.free)},
		}

		if got := chain.LeftBehind(map[int64]int64{2: c.added}); got != c.want {
			t.Errorf("%+v: %d", c, got)
		}
	}
}
