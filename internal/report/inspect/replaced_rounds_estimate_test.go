package inspect

import (
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/internal/rules/ledger"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

// The row has just the 10 units of round 2, whose orders are all cancelled and restocked.
func TestTheCurrentRoundsCancellationsAreNoSurplus(t *testing.T) {
	first := reservation.VersionID{Version: 1}
	second := reservation.VersionID{Version: 2}

	for name, c := range map[string]struct {
		held      int64
		count     figures.Orders
		estimated bool
	}{
		"nothing sold":   {0, figures.Orders{}, true},
		"no count":       {3, figures.Orders{}, false},
		"an old count":   {3, figures.Orders{Active: 3, Holding: 3, CountedAt: time.Now().Add(-time.Hour)}, false},
		"a recent count": {3, figures.Orders{Cancelled: 3, Holding: 3, CountedAt: time.Now()}, true},
	} {
		var row pgstore.ShopCounter
		row.Total = 15
		row.Sold = 5

		e := roundsEstimate{
			orders:  map[reservation.VersionID]figures.Orders{first: {Active: 3, Cancelled: 2, CountedAt: time.Now()}, second: c.count},
			holding: map[reservation.VersionID]int64{second: c.held},
			rows:    map[reservation.VersionID]pgstore.ShopCounter{second: row},
		}
		rounds := ledger.Rounds{
			{Chain: ledger.Chain{{Number: 1, Units: 5}}},
			{Chain: ledger.Chain{{Number: 2, Units: 10, RowServedEarlier: true}}, Available: 10 - c.held},
		}

		evidence := e.evidence(stockcount.SKU{}, rounds)
		estimated := evidence != nil
		if estimated {
			rounds.Join(*evidence)
		}

		if advised := rounds.CancelledOffSale(); estimated != c.estimated || advised != 0 {
			t.Errorf("%s: estimated is %t, and %d units are advised", name, estimated, advised)
		}
	}
}
