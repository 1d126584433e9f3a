package monitor

import (
	"testing"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

func TestAStockRowIsLackingOnlyIfOtherSKUsHaveTheirs(t *testing.T) {
	t.Parallel()
	row := func(activity, sku string, version int64) reservation.VersionID {
		return reservation.VersionID{ActivityID: activity, SKUID: sku, Version: version}
	}
	type rows = []reservation.VersionID
	for name, c := range map[string]struct {
		rows    rows
		lacking bool
	}{
		"no view":                      {nil, false},
		"every SKU has its row":        {rows{row("a", "s", 2), row("a", "t", 2)}, false},
		"the view omits the activity":  {rows{row("b", "s", 2), row("b", "t", 2)}, false},
		"one row per SKU":              {rows{row("a", "s", 1), row("a", "t", 1)}, false},
		"deleted":                      {rows{row("a", "t", 2)}, true},
		"forgotten in the new version": {rows{row("a", "s", 1), row("a", "t", 1), row("a", "t", 2)}, true},
		"one row per SKU, deleted":     {rows{row("a", "t", 1)}, true},
	} {
		shown := pgstore.StockRows{Serving: map[reservation.VersionID]pgstore.StockRow{}}
		for _, id := range c.rows {
			shown.Serving[id] = pgstore.StockRow{ShownUnder: id}
			shown.Shown = append(shown.Shown, shown.Serving[id])
		}

		if got := onlyOthersHaveRows(rows{row("a", "s", 2)}, shown); len(got) > 0 != c.lacking {
			t.Errorf("%s: lacking %v", name, got)
		}
	}
}
