package figures

import (
	"testing"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// A sale of 100 units rolls after 10 orders, of which 5 are then cancelled. The shop changes its totals, and rolls again.
func TestTotalsMovedByHandCountOnce(t *testing.T) {
	t.Parallel()

	version := func(number, total int64, u Units) Counted {
		bucket := pgstore.RegisteredScope{Scope: reservation.Scope{Version: number}, Total: total, Moved: number < 3, Successor: number + 1}
		return Counted{Buckets: []pgstore.RegisteredScope{bucket}, Units: u, Cancelled: u.HeldByCancelled}
	}

	for moved := range int64(6) {
		for delivered := range int64(7) {
			free := 90 + moved + delivered
			stock := Stock{
				SKUStock: pgstore.SKUStock{Kept: map[int64]int64{1: 10, 2: 0}},
				Rows:     map[reservation.VersionID]pgstore.ShopCounter{{Version: 1}: {Total: 10 - moved, Sold: 5}},
			}
			versions := []Counted{
				version(1, 100, Units{Sold: 5, HeldByCancelled: 5, Left: 90}), version(2, 90, Units{Left: 90}), version(3, free, Units{Left: Count(free)}),
			}

			var got Units
			for _, share := range Join(stock, versions) {
				got.Add(share.Units)
			}

			want := Units{Offered: 100, Added: Count(delivered), Sold: 5, HeldByCancelled: Count(5 - moved), Left: Count(free)}
			if got != want {
				t.Errorf("%d moved and %d delivered: %+v, want %+v", moved, delivered, got, want)
			}
		}
	}
}
