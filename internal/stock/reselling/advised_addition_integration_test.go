//go:build integration

package reselling_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/pgstore"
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
				books, err := s.allocator().Books(t.Context(), s.scope.VersionID())
				s.must(err)

				count, err := s.allocator().Count(s.t.Context(), books)
				s.must(err)
				return s.allocator().CheckAddition(t.Context(), s.scope.VersionID(), count.Offer, units, false)
			}

			s.must(add(1))
			if err := add(2); !errors.Is(err, pgstore.ErrTotalNotRaised) || !strings.Contains(err.Error(), "raise the sale's quota") {
				t.Errorf("adding 2 units: %v", err)
			}
		})
	}
}

// A sale of 6 units is sold out, 4 orders are refunded without their goods, and 10 units are delivered.
func TestADeliveryGoesOnSaleOnce(t *testing.T) {
	t.Parallel()

	for name, c := range map[string]struct {
		resells, returned bool
		fits              int64
	}{
		"the refunded units are back on sale": {resells: true, returned: true, fits: 6},
		"their orders still hold them":        {resells: true, fits: 6},
		"cancelled orders are not resold":     {fits: 10},
	} {
		t.Run(name, func(t *testing.T) {
			s := newWarehouse(t, 6, 6, counterColumns)
			s.settings.Returns.Enabled = c.resells
			s.refund(s.sell(6)[:4]...)

			s.sql(`UPDATE shop.warehouse SET goods = 16`)
			if c.returned {
				s.want(s.twice(), "returned=4", 4)
			}

			for _, tooMany := range []int64{c.fits + 1, 50} {
				if err := s.adjust(s.scope, tooMany); err == nil || !strings.Contains(err.Error(), fmt.Sprintf("you can add at most %d:", c.fits)) {
					t.Fatalf("adding %d units: %v", tooMany, err)
				}
			}

			s.must(s.adjust(s.scope, c.fits))
			s.must(s.twice().Err)
			s.equal("available", s.available(), int64(10))
		})
	}
}

// So a pass that restores them between the check and the addition does no harm.
func TestWithheldUnitsComeBeforeAnAddition(t *testing.T) {
	s := newWarehouse(t, 6, 2, counterColumns)
	s.want(s.twice(), "", 2)
	s.sql(`UPDATE shop.warehouse SET goods = 12`)

	s.equal("all 10 are refused", errors.Is(s.adjust(s.scope, 10), pgstore.ErrTotalNotRaised), true)
	s.must(s.adjust(s.scope, 6))
	s.want(s.twice(), "", 12)
}

func TestOnlyAnOperatorAgreesToASmallerSale(t *testing.T) {
	s := newWarehouse(t, 5, 0, freeColumn)
	want := func(when string, units int64) {
		t.Helper()

		taken, err := s.postgres.Stocks(t.Context(), []reservation.VersionID{s.scope.VersionID()})
		s.must(err)
		s.equal(when, taken[s.scope.VersionID()].Unasked, units)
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
