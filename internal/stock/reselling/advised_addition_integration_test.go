//go:build integration

package reselling_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/stock/sales"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reservation"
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
				return s.postgres.CheckAdjustment(t.Context(), transfer.SupplyRequest{Key: s.scope.VersionID(), Units: units}, pgstore.Backing{})
			}

			s.must(add(1))
			if err := add(2); !errors.Is(err, pgstore.ErrTotalNotRaised) {
				t.Errorf("adding 2 units: %v", err)
			}
		})
	}
}

// A sale of 6 units is sold out, 4 orders are refunded without their goods, and 10 units are delivered.
func TestADeliveryGoesOnSaleOnce(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct {
		resells, putBack bool
		fits             int64
	}{
		"the withheld units are back":     {resells: true, putBack: true, fits: 6},
		"they are still withheld":         {resells: true, fits: 10},
		"cancelled orders are not resold": {fits: 10},
	} {
		t.Run(name, func(t *testing.T) {
			s := newWarehouse(t, 6, 6, counterColumns)
			s.settings.Returns.Enabled = c.resells
			s.refund(s.sell(6)[:4]...)
			if c.resells {
				s.want(s.twice(), "returned=4", 0)
			}

			s.sql(`UPDATE shop.warehouse SET goods = 16`)
			if c.putBack {
				s.want(s.twice(), "", 4)
			}

			for _, tooMany := range []int64{c.fits + 1, 50} {
				if err := s.addAsOperator(tooMany); err == nil || !strings.Contains(err.Error(), fmt.Sprintf("--add %d fits", c.fits)) {
					t.Fatalf("adding %d units: %v", tooMany, err)
				}
			}

			s.must(s.addAsOperator(c.fits))
			if c.resells {
				s.must(s.twice().Err)
			}
			s.equal("available", s.available(), int64(10))
		})
	}
}

func TestUnitsThatComeBackAfterTheCountStopAnAddition(t *testing.T) {
	s := newWarehouse(t, 6, 6, counterColumns)
	s.refund(s.sell(6)[:4]...)
	s.want(s.twice(), "returned=4", 0)
	s.sql(`UPDATE shop.warehouse SET goods = 16`)

	books, err := s.keeper().Books(t.Context(), s.scope.VersionID())
	s.must(err)
	count, err := s.keeper().Addable(t.Context(), books, 10)
	s.must(err)
	s.want(s.twice(), "", 4)

	err = s.postgres.CheckAdjustment(t.Context(), transfer.SupplyRequest{Key: s.scope.VersionID(), Units: 10}, pgstore.Backing{Count: count})
	s.equal("refused", errors.Is(err, pgstore.ErrTotalNotRaised), true)
}

func (s *sale) addAsOperator(units int64) error {
	request := transfer.SupplyRequest{Key: s.scope.VersionID(), Units: units, Actor: "test", Reason: "delivery"}
	_, err := s.operator().Adjustment(s.t.Context(), sales.Adjustment{SupplyRequest: request})

	return err
}

func TestOnlyAnOperatorAgreesToASmallerSale(t *testing.T) {
	s := newWarehouse(t, 5, 0, freeColumn)
	want := func(when string, units int64) {
		t.Helper()

		taken, err := s.postgres.TakenUnasked(t.Context(), []reservation.VersionID{s.scope.VersionID()})
		s.must(err)
		s.equal(when, taken[s.scope.VersionID()], units)
	}

	s.want(s.twice(), "", 0)
	want("without goods", 5)

	s.sql(`UPDATE shop.warehouse SET goods = 2`)
	s.want(s.twice(), "", 2)
	want("after a small delivery", 3)

	s.follow(true)
	want("after a dry run", 3)
	s.follow(false)
	want("after --follow", 0)
}
