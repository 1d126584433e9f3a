package ledger_test

import (
	"testing"

	"github.com/seckill/reconciler/internal/rules/ledger"
)

type facts = ledger.Version

func separateRows(old, next facts) ledger.Chain {
	old.Number = 1
	old.Successor = 2
	old.Layout = ledger.SeparateLayout
	next.Number = 2
	return ledger.Chain{old, next}
}

// Each entry has the facts at the end of a history of 100 units. The numbered ones are the package comment's example.
func TestTheTableDecides(t *testing.T) {
	t.Parallel()
	type result struct{ afterDaemon, afterFollow, inOldRows, inNoRow, tooFew, doubtful int64 }
	repaid := func(total int64) facts { return facts{Units: 75, RepaidInRow: 5, Row: row(total, 0)} }
	offers := func(units, total int64) facts { return facts{Units: units, Row: row(total, 0)} }

	for name, c := range map[string]struct {
		old, next facts
		want      result
	}{
		"1: payments overdraw the old row": {facts{Kept: 20, Active: 25, Row: row(20, 25)}, offers(80, 80), result{75, 75, 0, 0, 0, 0}},
		"2: only the old total is raised":  {facts{Kept: 25, Active: 25, Row: row(25, 25)}, repaid(80), result{75, 75, 0, 0, 0, 5}},
		"3: the new total is lowered":      {facts{Kept: 25, Active: 25, Row: row(25, 25)}, repaid(75), result{75, 75, 0, 0, 0, 0}},
		"4: old orders are cancelled":      {facts{Kept: 25, Active: 20, Cancelled: 5, Row: row(25, 20)}, repaid(75), result{75, 75, 5, 0, 0, 0}},
		"5: their units are moved":         {facts{Kept: 25, Active: 20, Cancelled: 5, Row: row(20, 20)}, repaid(80), result{75, 80, 0, 0, 0, 0}},
		"6: ten more are delivered":        {facts{Kept: 20, Active: 20, Row: row(20, 20)}, facts{Units: 80, RepaidInRow: 5, Row: row(90, 0)}, result{80, 85, 0, 0, 0, 5}},

		"overdrawn before the carry":        {facts{Kept: 30, Active: 25, Cancelled: 5, Row: row(20, 25)}, offers(70, 80), result{70, 75, 0, 0, 0, 0}},
		"the counter ignores payments":      {facts{Kept: 30, Active: 25, Cancelled: 5, Row: row(20, 20)}, offers(70, 80), result{70, 75, 0, 0, 0, 0}},
		"unknown orders overdraw nothing":   {facts{Kept: 20, Active: 20, Unknown: 5, Row: row(20, 20)}, offers(80, 80), result{80, 80, 0, 0, 0, 0}},
		"payments beside cancellations":     {facts{Kept: 20, Active: 20, Cancelled: 10, Row: row(25, 20)}, offers(80, 75), result{80, 75, 5, 0, 0, 0}},
		"withdrawn for late payments":       {facts{Kept: 20, Active: 30, Row: row(30, 30)}, offers(70, 70), result{60, 60, 0, 0, 0, 10}},
		"an offline sale covers no payment": {facts{Kept: 20, Active: 23, Row: row(23, 23)}, facts{Units: 77, Followed: 3, Row: row(80, 3)}, result{74, 74, 0, 0, 0, 3}},
		"an offline sale uses no doubt":     {facts{Kept: 25, Active: 25, Row: row(25, 25)}, facts{Units: 75, RepaidInRow: 5, Row: row(80, 5)}, result{75, 70, 0, 0, 0, 5}},
		"nor beside free old units":         {facts{Kept: 25, Active: 20, Cancelled: 5, Row: row(25, 20)}, facts{Units: 70, Followed: 5, RepaidInRow: 5, Row: row(80, 5)}, result{70, 70, 5, 0, 0, 5}},
		"nor before the repayment":          {facts{Kept: 20, Active: 25, Row: row(25, 25)}, facts{Units: 80, Row: row(80, 5)}, result{75, 70, 0, 0, 0, 5}},
		"deleted and restocked":             {facts{Kept: 30, Active: 20, Row: row(30, 20)}, offers(70, 70), result{70, 70, 10, 0, 0, 0}},
		"in neither row":                    {facts{Kept: 30, Active: 20, Cancelled: 10, Row: row(20, 20)}, offers(70, 70), result{70, 70, 0, 10, 0, 0}},
		"left out, then a delivery":         {facts{Kept: 30, LeftOut: 10, Active: 20, Cancelled: 10, Row: row(20, 20)}, offers(70, 120), result{70, 120, 0, 10, 0, 0}},
		"left out, then corrected":          {facts{Kept: 30, LeftOut: 10, Active: 20, Cancelled: 10, Row: row(20, 20)}, offers(70, 80), result{70, 80, 0, 0, 0, 0}},
		"no view, carried and archived":     {facts{Kept: 20, Gave: 10, Cancelled: 10}, facts{Units: 80}, result{80, 80, 0, 10, 0, 0}},
	} {
		chain := separateRows(c.old, c.next)
		sale := ledger.Sale{Version: chain.Last(), Chain: chain}
		unasked := sale.Plan(false, ledger.Permission{})
		followed := sale.Plan(false, everything)

		got := result{sale.Units + unasked.Units(), sale.Units + followed.Units(), 0, chain.InNoRow(), unasked.TooFew, followed.Doubtful}
		for _, carry := range chain.Carries() {
			got.inOldRows += carry.InOldRow()
		}
		if got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

// The old version has 10 cancelled orders, whose units have left its row. The new one was given 70 units.
func TestWhereAddedUnitsComeFrom(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		next                      facts
		add, carried, fromVersion int64
	}{
		"all have arrived":               {facts{Row: row(80, 0)}, 10, 10, 10},
		"some are added":                 {facts{Row: row(80, 0)}, 4, 4, 4},
		"none has arrived":               {facts{Row: row(70, 0)}, 10, 0, 0},
		"a delivery explains them":       {facts{Row: row(84, 0)}, 4, 0, 4},
		"together with a delivery":       {facts{Row: row(84, 0)}, 14, 10, 10},
		"doubtful units are no delivery": {facts{Row: row(84, 0), RepaidInRow: 4}, 10, 10, 10},
		"together with restored units":   {facts{Row: row(84, 0), Followed: 4}, 14, 10, 14},
	} {
		c.next.Units = 70
		chain := separateRows(facts{Kept: 30, Active: 20, Cancelled: 10, Row: row(20, 20)}, c.next)

		if got := chain.Add(c.add).Units(); got != c.carried {
			t.Errorf("%s: --add carries %d, want %d", name, got, c.carried)
		}
		if got := chain.AddFrom(ledger.Move{Version: 1, Units: c.add}).Units(); got != c.fromVersion {
			t.Errorf("%s: --from-version finds %d, want %d", name, got, c.fromVersion)
		}
	}
}

func TestTheDaemonCarriesNoUnprovenUnit(t *testing.T) {
	t.Parallel()
	for kept, automatic := range map[int64]bool{25: true, 20: false} {
		chain := separateRows(facts{Kept: kept, Active: 20, Cancelled: 5, Row: row(25, 20)}, facts{Units: 75, Row: row(75, 0)})
		a := chain.WithLayout(ledger.ReferenceLayout).AddFrom(ledger.Move{Version: 1, Units: 5})
		if a.Units() != 5 || a.InOldRow != 5 || a.Automatic != automatic {
			t.Errorf("%d kept: %+v", kept, a)
		}
	}
}
