package ledger_test

import (
	"testing"

	"github.com/seckill/reconciler/internal/rules/ledger"
)

// offer is a flat [ledger.Sale] with a row.
type offer struct {
	Units, Withheld, Followed, Booked int64
	Total, Sold, Active               int64
	Idle, Holding, Moved              int64
	Unsteady                          bool
	Chain                             ledger.Chain
}

func (o offer) sale() ledger.Sale {
	return ledger.Sale{
		Version: ledger.Version{Units: o.Units, Withheld: o.Withheld, Followed: o.Followed, Active: o.Active, Row: row(o.Total, o.Sold)},
		Chain:   o.Chain, Booked: o.Booked, Idle: o.Idle, Holding: o.Holding, Moved: o.Moved, Unsteady: o.Unsteady,
	}
}

type change struct{ Difference, Withheld, Followed, Repaid, TooMany, TooFew int64 }

// Unless a row says otherwise, the sale was given 100 units and has 40 active orders.
func TestPlan(t *testing.T) {
	t.Parallel()
	var (
		agreed        = offer{Units: 100, Total: 100, Sold: 40, Active: 40}
		totalLowered  = offer{Units: 100, Total: 90, Sold: 40, Active: 40}
		totalRaised   = offer{Units: 100, Total: 120, Sold: 40, Active: 40}
		soldByStaff   = offer{Units: 100, Total: 100, Sold: 43, Active: 40}
		withheldFree  = offer{Units: 97, Total: 100, Sold: 40, Active: 40, Withheld: 3}
		totalRestored = offer{Units: 90, Total: 100, Sold: 40, Active: 40, Followed: 10}
		cancelled     = offer{Units: 100, Total: 95, Sold: 40, Active: 40, Holding: 5}
		paidLate      = ledger.Chain{{Number: 1, Successor: 2, Kept: 5, Active: 8}, {Number: 2, Units: 100, Active: 40}}
		coveredByShop = ledger.Chain{
			{Number: 1, Successor: 2, Kept: 5, Active: 8, Row: &ledger.Row{Total: 8, Sold: 8}},
			{Number: 2, Units: 97, Followed: 3, Active: 40, Row: &ledger.Row{Total: 100, Sold: 40}},
		}
		everything = ledger.Permission{Book: true, Lower: true, Raise: true, Grant: true}
	)
	for name, c := range map[string]struct {
		offer   offer
		returns bool
		may     ledger.Permission
		want    change
	}{
		"both sides agree":                     {agreed, true, everything, change{}},
		"a lower total is reported":            {totalLowered, true, ledger.Permission{}, change{TooMany: 10}},
		"a lower total is followed":            {totalLowered, true, ledger.Permission{Lower: true}, change{Followed: -10}},
		"a higher total is not put on sale":    {totalRaised, true, ledger.Permission{Book: true, Raise: true}, change{}},
		"a higher total is granted":            {totalRaised, true, ledger.Permission{Grant: true}, change{Followed: 20}},
		"a difference waits for its booking":   {soldByStaff, true, ledger.Permission{}, change{TooMany: 3}},
		"a booked difference is withheld":      {soldByStaff, true, ledger.Permission{Book: true}, change{Difference: 3, Withheld: -3}},
		"nothing is booked without returns":    {soldByStaff, false, everything, change{Followed: -3}},
		"withheld units go back on sale":       {withheldFree, true, ledger.Permission{}, change{Withheld: 3}},
		"without returns they are reported":    {withheldFree, false, ledger.Permission{}, change{TooFew: 3}},
		"without returns they need approval":   {withheldFree, false, ledger.Permission{Raise: true}, change{Withheld: 3}},
		"followed units are reported":          {totalRestored, true, ledger.Permission{}, change{TooFew: 10}},
		"followed units go back with approval": {totalRestored, true, ledger.Permission{Raise: true}, change{Followed: 10}},
		"units about to be returned count":     {cancelled, true, ledger.Permission{}, change{TooMany: 5}},
		"units that are never returned do not": {cancelled, false, ledger.Permission{}, change{}},
		"a debt is repaid without permission": {
			offer{Units: 100, Total: 100, Sold: 40, Active: 40, Chain: paidLate}, false, ledger.Permission{}, change{Repaid: 3},
		},
		"a debt that the shop has moved back is charged once": {
			offer{Units: 100, Total: 97, Sold: 40, Active: 40, Chain: paidLate}, true, everything, change{Repaid: 3},
		},
		"a debt hides no lower total": {
			offer{Units: 100, Total: 90, Sold: 40, Active: 40, Chain: paidLate}, true, ledger.Permission{}, change{Repaid: 3, TooMany: 7},
		},
		"repaid units are not granted again": {
			offer{Units: 97, Total: 102, Sold: 40, Active: 40, Chain: ledger.Chain{{Number: 2, Units: 97, RepaidInRow: 3}}}, true, everything, change{Followed: 2},
		},
		"followed units that cover a debt stay off sale": {
			offer{Units: 97, Total: 100, Sold: 40, Active: 40, Followed: 3, Chain: coveredByShop}, true, everything, change{},
		},
		"sold units are never taken out": {
			offer{Units: 100, Total: 10, Sold: 40, Active: 40}, true, everything, change{Followed: -60},
		},
		"a difference and a lower total are told apart": {
			offer{Units: 100, Total: 90, Sold: 43, Active: 40}, true, everything, change{Difference: 3, Withheld: -3, Followed: -10},
		},
		"a counter below the orders hides no shortage": {
			offer{Units: 100, Total: 90, Sold: 30, Active: 40}, false, ledger.Permission{}, change{TooMany: 10},
		},
		"a counter below the orders frees no unit": {
			offer{Units: 90, Total: 90, Sold: 30, Active: 40, Followed: 10}, false, everything, change{},
		},
		"an unsteady reading puts nothing back": {
			offer{Units: 97, Total: 100, Sold: 40, Active: 40, Withheld: 3, Unsteady: true}, true, ledger.Permission{}, change{},
		},
		"nothing goes back together with its booking": {
			offer{Units: 97, Total: 100, Sold: 40, Active: 40, Booked: 3, Withheld: 3}, true, ledger.Permission{Book: true}, change{},
		},
		"units of closed buckets are not on offer": {
			offer{Units: 100, Total: 90, Sold: 40, Active: 40, Idle: 10}, true, everything, change{},
		},
		"an order moved here takes a unit": {
			offer{Units: 100, Total: 100, Sold: 41, Active: 41, Moved: -1}, true, ledger.Permission{}, change{Withheld: -1},
		},
		"units that were put back twice are taken out": {
			offer{Units: 102, Total: 200, Sold: 40, Active: 40, Withheld: -2}, true, ledger.Permission{}, change{Withheld: -2},
		},
	} {
		p := c.offer.sale().Plan(c.returns, c.may)
		if got := (change{p.Difference, p.Withheld, p.Followed, p.Repaid(), p.TooMany, p.TooFew}); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestMayCorrectAutomatically(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		difference, corrections, total int64
		want                           bool
	}{
		{5, 0, 100, true},
		{6, 0, 100, false},
		{100, 0, 10_000, true},
		{101, 0, 10_000, false},
		{20, 20, 100, true},
		{21, 20, 100, false},
		{-1, 0, 100, false},
		{-3, -3, 100, true},
		{-4, -3, 100, false},
	} {
		if got := ledger.MayCorrectAutomatically(c.difference, c.corrections, c.total); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
