package monitor

import (
	"slices"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

var versionOnSale = reservation.VersionID{Version: 9}

// leftoverOf also has one unproven unit, which only an operator may move.
func leftoverOf(version, automatic, kept int64) pgstore.Leftover {
	carry := ledger.Carry{Move: ledger.Move{Version: version, Units: automatic + 1}, Unproven: 1, Automatic: automatic}

	return pgstore.Leftover{Carry: carry, From: reservation.VersionID{Version: version}, To: versionOnSale, Kept: kept}
}

func TestLeftoversAreUnsoldOnceNoneHasMovedForAMinute(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct {
		automatic, kept, unsold []int64 // of each run
		inherited               int64   // leftovers among the 3 unsold units of the previous leader
	}{
		"they stay":             {automatic: []int64{3, 3, 3, 3}, kept: []int64{50, 50, 50, 50}, unsold: []int64{0, 0, 0, 3}},
		"more join them":        {automatic: []int64{1, 2, 3, 4}, kept: []int64{50, 50, 50, 50}, unsold: []int64{0, 0, 0, 4}},
		"always some in grace":  {automatic: []int64{9, 9, 9, 9, 9}, kept: []int64{50, 50, 48, 48, 46}, unsold: []int64{0, 0, 0, 0, 0}},
		"they move again":       {automatic: []int64{3, 3, 3, 3, 1}, kept: []int64{50, 50, 50, 50, 47}, unsold: []int64{0, 0, 0, 3, 0}},
		"paid late in between":  {automatic: []int64{1, 0, 1, 1}, kept: []int64{50, 50, 50, 50}, unsold: []int64{0, 0, 0, 0}},
		"only unproven units":   {automatic: []int64{0, 0, 0, 0}, kept: []int64{50, 50, 50, 50}, unsold: []int64{0, 0, 0, 0}},
		"after a restart":       {automatic: []int64{3, 3, 1}, kept: []int64{50, 50, 47}, unsold: []int64{3, 3, 0}, inherited: 3},
		"moved during the stop": {automatic: []int64{0, 1}, kept: []int64{47, 47}, unsold: []int64{0, 0}, inherited: 3},
	} {
		now := time.Now()

		var w stockWatch
		w.inherit(pgstore.StockImpact{Unsold: []pgstore.SaleImpact{{Sale: versionOnSale, Units: 3, Leftover: c.inherited, Lasted: time.Minute}}}, now)

		got := make([]int64, len(c.automatic))
		for run, automatic := range c.automatic {
			w.leftovers.observe([]pgstore.Leftover{leftoverOf(8, automatic, c.kept[run])}, now, time.Minute)
			for _, impact := range w.leftovers.addTo(nil) {
				got[run] += impact.Units
			}

			now = now.Add(ImpactInterval)
		}

		if !slices.Equal(got, c.unsold) {
			t.Errorf("%s: the unsold units are %v, want %v", name, got, c.unsold)
		}
	}
}

func TestTheUnsoldUnitsOfASalesVersionsAddUp(t *testing.T) {
	t.Parallel()

	var w leftoverWatch

	leftovers := []pgstore.Leftover{leftoverOf(7, 1, 50), leftoverOf(8, 2, 50)}
	now := time.Now()
	w.observe(leftovers, now.Add(-time.Hour), time.Minute)
	w.observe(leftovers, now, time.Minute)

	own := []pgstore.SaleImpact{{Sale: versionOnSale, Units: 4, Expired: 4, Lasted: time.Minute}}
	want := []pgstore.SaleImpact{{Sale: versionOnSale, Units: 7, Expired: 4, Leftover: 3, Lasted: time.Hour}}

	if got := w.addTo(own); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
