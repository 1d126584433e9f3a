//go:build integration

package reselling_test

import (
	"errors"
	"testing"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/transfer"
)

// `status` may advise such an addition until the next count. Reselling would put the same units on sale again.
func TestTheCurrentRoundsRestockCoversNoAddition(t *testing.T) {
	t.Parallel()

	for name, columns := range map[string]string{"counter": counterColumns, "free": freeColumn} {
		t.Run(name, func(t *testing.T) {
			s := newWarehouse(t, 5, 16, columns) // 1 unit beyond both rounds
			s.startNextRound(5, 10)
			s.refund("early0", "early1")
			s.cancel(s.sell(3)...)

			add := func(units int64) error {
				return s.postgres.CheckAdjustment(t.Context(), transfer.SupplyRequest{Key: s.scope.VersionID(), Units: units}, false)
			}

			s.must(add(1))
			if err := add(2); !errors.Is(err, pgstore.ErrTotalNotRaised) {
				t.Errorf("adding 2 units: %v", err)
			}
		})
	}
}
