package ledger_test

import (
	"testing"

	"github.com/seckill/reconciler/internal/rules/ledger"
)

const (
	unknownLayout  = ledger.UnknownLayout
	sharedLayout   = ledger.SharedLayout
	separateLayout = ledger.SeparateLayout
)

func TestTheReadingsOfARollDecideItsLayout(t *testing.T) {
	t.Parallel()
	at := func(total, sold int64) *ledger.Row { return &ledger.Row{Total: total, Sold: sold} }
	for name, c := range map[string]struct {
		closed, old, next *ledger.Row
		want              ledger.Layout
	}{
		"a row for each version":             {at(100, 20), at(20, 20), at(80, 0), separateLayout},
		"rows differ, with no first reading": {nil, at(20, 20), at(80, 0), separateLayout},
		"the old row was dropped":            {at(100, 2), nil, at(98, 0), separateLayout},
		"and the new one has a delivery":     {at(100, 2), nil, at(598, 0), separateLayout},
		"dropped after a sell-out":           {at(100, 100), nil, at(0, 0), separateLayout},

		"one row under the newest version": {at(100, 20), nil, at(100, 20), sharedLayout},
		"under each version":               {at(100, 20), at(100, 20), at(100, 20), sharedLayout},
		"under an earlier version":         {at(100, 20), at(100, 20), nil, sharedLayout},
		"with cancellations in between":    {at(100, 20), nil, at(100, 17), sharedLayout},
		"with a delivery in between":       {at(100, 20), nil, at(150, 20), sharedLayout},
		"one row, sold out":                {at(100, 100), nil, at(100, 100), sharedLayout},

		"no view":                            {nil, nil, nil, unknownLayout},
		"no first reading":                   {nil, nil, at(80, 0), unknownLayout},
		"no second reading":                  {at(100, 20), nil, nil, unknownLayout},
		"nothing was sold":                   {at(100, 0), nil, at(100, 0), unknownLayout},
		"all cancelled, or as many added":    {at(100, 2), nil, at(100, 0), unknownLayout},
		"withdrawn, or sold from a new row":  {at(100, 1), nil, at(99, 1), unknownLayout},
		"both numbers have changed":          {at(100, 20), nil, at(150, 17), unknownLayout},
		"the new row was forgotten":          {at(100, 20), at(20, 20), nil, unknownLayout},
		"a sold-out row looks capped":        {at(100, 100), at(100, 100), nil, unknownLayout},
		"a reset row shows under both names": {at(100, 20), at(80, 0), at(80, 0), unknownLayout},
	} {
		if got := (ledger.RollReadings{Closed: c.closed, Old: c.old, New: c.next}).Layout(); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestTheRecordedLayoutHoldsUnlessTheViewContradictsIt(t *testing.T) {
	t.Parallel()
	at := func(total, sold int64) *ledger.Row { return &ledger.Row{Total: total, Sold: sold} }
	for name, c := range map[string]struct {
		recorded  ledger.Layout
		old, next *ledger.Row // of versions with 2 and 28 orders
		want      ledger.Layout
		shares    bool
	}{
		"archived orders make a row look shared": {separateLayout, nil, at(98, 30), separateLayout, false},
		"without a record, that is the guess":    {unknownLayout, nil, at(98, 30), unknownLayout, true},
		"rows that differ need no record":        {unknownLayout, at(2, 2), at(98, 28), separateLayout, false},
		"the rows were merged later":             {separateLayout, at(100, 30), at(100, 30), unknownLayout, true},
		"shop.stock is never shared":             {ledger.ReferenceLayout, at(100, 30), at(100, 30), separateLayout, false},
		"a shared row":                           {sharedLayout, nil, at(100, 30), sharedLayout, true},
		"a shared row that missed a payment":     {sharedLayout, nil, at(100, 29), sharedLayout, true},
		"the row was split later":                {sharedLayout, at(2, 2), at(98, 28), unknownLayout, false},
		"the row was replaced later":             {sharedLayout, nil, at(98, 28), unknownLayout, false},
		"the row is gone":                        {sharedLayout, nil, nil, sharedLayout, false},
	} {
		chain := ledger.Chain{
			{Number: 1, Successor: 2, Kept: 2, Layout: c.recorded, Units: 100, Active: 2, Row: c.old},
			{Number: 2, Units: 98, Active: 28, Row: c.next},
		}
		if got, shares := chain.Layout(), chain.SharesRow(); got != c.want || shares != c.shares {
			t.Errorf("%s: got %s and shares=%t, want %s and %t", name, got, shares, c.want, c.shares)
		}
		contradicted := unknownLayout
		if c.want == unknownLayout {
			contradicted = c.recorded
		}
		if got := chain.ContradictedLayout(); got != contradicted {
			t.Errorf("%s: the contradicted record is %s, want %s", name, got, contradicted)
		}
	}
}

func TestSeparateRowsStaySeparateWhenTheyBecomeEqual(t *testing.T) {
	t.Parallel()
	same := ledger.Row{Total: 2, Sold: 2}
	chain := ledger.Chain{
		{Number: 1, Successor: 2, Kept: 2, Units: 3, Active: 1, Row: &same}, // one order is archived
		{Number: 2, Units: 1, Active: 1, Row: &same},                        // the shop has sold a delivery offline
	}
	if !chain.SharesRow() {
		t.Fatal("these numbers no longer mislead the guess")
	}
	if got := chain.WithLayout(separateLayout).Layout(); got != separateLayout {
		t.Errorf("got %s", got)
	}
}

func TestAChainIsSharedOnlyIfEveryRollIs(t *testing.T) {
	t.Parallel()
	for rolls, want := range map[[2]ledger.Layout]ledger.Layout{
		{sharedLayout, sharedLayout}:    sharedLayout,
		{unknownLayout, sharedLayout}:   unknownLayout,
		{sharedLayout, separateLayout}:  unknownLayout,
		{unknownLayout, separateLayout}: separateLayout,
		{unknownLayout, unknownLayout}:  unknownLayout,
	} {
		chain := ledger.Chain{
			{Number: 1, Successor: 2, Layout: rolls[0]},
			{Number: 2, Successor: 3, Layout: rolls[1]},
			{Number: 3, Row: &ledger.Row{Total: 10}},
		}
		if got := chain.Layout(); got != want {
			t.Errorf("%s: got %s, want %s", rolls, got, want)
		}
		if got := chain.ContradictedLayout(); got != unknownLayout { // or an unfinished roll would clear the earlier records
			t.Errorf("%s: %s counts as contradicted", rolls, got)
		}
	}
}
