package figures

import (
	"testing"

	"github.com/seckill/reconciler/internal/stores/pgstore"
)

func TestWithheldUnitsWithOrdersAreCountedOnce(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		sold, heldByCancelled, withoutOrder Count
		soldInShop                          int64
	}{
		"all have orders":             {sold: 60, soldInShop: 60},
		"held units are unknown":      {sold: 60, heldByCancelled: Unknown, soldInShop: 60},
		"an order is cancelled later": {sold: 59, heldByCancelled: 1, soldInShop: 59},
		"two still have no order":     {sold: 60, soldInShop: 62, withoutOrder: 2},
	} {
		units := Units{Offered: 60, Withdrawn: 3, SoldWithoutOrder: 3, Sold: c.sold, HeldByCancelled: c.heldByCancelled}
		units.dropObsoleteWithholding(pgstore.ShopCounter{Sold: c.soldInShop}, Unknown)
		if units.SoldWithoutOrder != c.withoutOrder || units.Withdrawn != c.withoutOrder {
			t.Errorf("%s: %+v, want %d withdrawn and sold without an order", name, units, c.withoutOrder)
		}
	}
}
