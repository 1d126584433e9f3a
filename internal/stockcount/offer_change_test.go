package stockcount

import (
	"testing"

	"github.com/seckill/reconciler/internal/ledger"
)

// Unless a row says otherwise, the sale was given 100 units and has 40 active orders.
func TestOfferChange(t *testing.T) {
	t.Parallel()
	var (
		agreed        = Offer{Units: 100, Total: 100, Sold: 40, Active: 40}
		totalLowered  = Offer{Units: 100, Total: 90, Sold: 40, Active: 40}
		totalRaised   = Offer{Units: 100, Total: 120, Sold: 40, Active: 40}
		soldByStaff   = Offer{Units: 100, Total: 100, Sold: 43, Active: 40}
		withheldFree  = Offer{Units: 97, Total: 100, Sold: 40, Active: 40, Corrections: Corrections{Withheld: 3}}
		totalRestored = Offer{Units: 90, Total: 100, Sold: 40, Active: 40, Corrections: Corrections{Followed: 10}}
		cancelled     = Offer{Units: 100, Total: 95, Sold: 40, Active: 40, Holding: 5}
		paidLate      = ledger.Chain{{Number: 1, Successor: 2, Kept: 5, Active: 8}, {Number: 2, Units: 100, Active: 40}}
		coveredByShop = ledger.Chain{
			{Number: 1, Successor: 2, Kept: 5, Active: 8, Row: &ledger.Row{Total: 8, Sold: 8}},
			{Number: 2, Units: 97, Followed: 3, Active: 40, Row: &ledger.Row{Total: 100, Sold: 40}},
		}
		everything = Permission{Book: true, Lower: true, Raise: true, Grant: true}
	)
	for name, c := range map[string]struct {
		offer   Offer
		returns bool
		may     Permission
		want    Change
	}{
		"both sides agree":                     {agreed, true, everything, Change{}},
		"a lower total is reported":            {totalLowered, true, Permission{}, Change{TooMany: 10}},
		"a lower total is followed":            {totalLowered, true, Permission{Lower: true}, Change{Followed: -10}},
		"a higher total is not put on sale":    {totalRaised, true, Permission{Book: true, Raise: true}, Change{}},
		"a higher total is granted":            {totalRaised, true, Permission{Grant: true}, Change{Followed: 20}},
		"a difference waits for its booking":   {soldByStaff, true, Permission{}, Change{TooMany: 3}},
		"a booked difference is withheld":      {soldByStaff, true, Permission{Book: true}, Change{Difference: 3, Withheld: -3}},
		"nothing is booked without returns":    {soldByStaff, false, everything, Change{Followed: -3}},
		"withheld units go back on sale":       {withheldFree, true, Permission{}, Change{Withheld: 3}},
		"without returns they are reported":    {withheldFree, false, Permission{}, Change{TooFew: 3}},
		"without returns they need approval":   {withheldFree, false, Permission{Raise: true}, Change{Withheld: 3}},
		"followed units are reported":          {totalRestored, true, Permission{}, Change{TooFew: 10}},
		"followed units go back with approval": {totalRestored, true, Permission{Raise: true}, Change{Followed: 10}},
		"units about to be returned count":     {cancelled, true, Permission{}, Change{TooMany: 5}},
		"units that are never returned do not": {cancelled, false, Permission{}, Change{}},
		"a debt is repaid without permission": {
			Offer{Units: 100, Total: 100, Sold: 40, Active: 40, Chain: paidLate}, false, Permission{}, Change{Repaid: 3},
		},
		"a debt that the shop has moved back is charged once": {
			Offer{Units: 100, Total: 97, Sold: 40, Active: 40, Chain: paidLate}, true, everything, Change{Repaid: 3},
		},
		"a debt hides no lower total": {
			Offer{Units: 100, Total: 90, Sold: 40, Active: 40, Chain: paidLate}, true, Permission{}, Change{Repaid: 3, TooMany: 7},
		},
		"repaid units are not granted again": {
			Offer{Units: 97, Total: 102, Sold: 40, Active: 40, Repaid: 3}, true, everything, Change{Followed: 2},
		},
		"followed units that cover a debt stay off sale": {
			Offer{Units: 97, Total: 100, Sold: 40, Active: 40, Corrections: Corrections{Followed: 3}, Chain: coveredByShop}, true, everything, Change{},
		},
		"sold units are never taken out": {
			Offer{Units: 100, Total: 10, Sold: 40, Active: 40}, true, everything, Change{Followed: -60},
		},
		"a difference and a lower total are told apart": {
			Offer{Units: 100, Total: 90, Sold: 43, Active: 40}, true, everything, Change{Difference: 3, Withheld: -3, Followed: -10},
		},
		"a counter below the orders hides no shortage": {
			Offer{Units: 100, Total: 90, Sold: 30, Active: 40}, false, Permission{}, Change{TooMany: 10},
		},
		"a counter below the orders frees no unit": {
			Offer{Units: 90, Total: 90, Sold: 30, Active: 40, Corrections: Corrections{Followed: 10}}, false, everything, Change{},
		},
		"an unsteady reading puts nothing back": {
			Offer{Units: 97, Total: 100, Sold: 40, Active: 40, Corrections: Corrections{Withheld: 3}, Unsteady: true}, true, Permission{}, Change{},
		},
		"nothing goes back together with its booking": {
			Offer{Units: 97, Total: 100, Sold: 40, Active: 40, Corrections: Corrections{Difference: 3, Withheld: 3}}, true, Permission{Book: true}, Change{},
		},
		"units of closed buckets are not on offer": {
			Offer{Units: 100, Total: 90, Sold: 40, Active: 40, Idle: 10}, true, everything, Change{},
		},
		"an order moved here takes a unit": {
			Offer{Units: 100, Total: 100, Sold: 41, Active: 41, Moved: -1}, true, Permission{}, Change{Withheld: -1},
		},
		"units that were put back twice are taken out": {
			Offer{Units: 102, Total: 200, Sold: 40, Active: 40, Corrections: Corrections{Withheld: -2}}, true, Permission{}, Change{Withheld: -2},
		},
	} {
		c.offer.HasRow = true
		if got := c.offer.Change(c.returns, c.may); got != c.want {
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
		if got := MayCorrectAutomatically(c.difference, c.corrections, c.total); got != c.want {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
