package reselling_test

import (
	"errors"
	"os"
	"testing"

	"github.com/seckill/reconciler/internal/stock/sales"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// roll rolls the newest version, and returns the first bucket of its successor.
func (s *sale) roll() reservation.Scope {
	s.t.Helper()
	rolled, err := s.operator().Roll(s.t.Context(), sales.Roll{
		ActivityID: s.scope.ActivityID, Retention: sales.DefaultRetention, OldCapped: true,
	}, "alice", "test")
	s.must(err)
	next := s.scope
	next.Version = rolled[0].To
	return next
}

func (s *sale) leftover() (units int64) {
	s.t.Helper()
	all, err := s.postgres.Leftovers(s.t.Context())
	s.must(err)
	for _, l := range all {
		units += l.Units
	}
	return units
}

func TestUnitsCancelledAfterARollGoToTheVersionOnSale(t *testing.T) {
	s := newSelling(t, 5)
	buyers := s.sell(4)
	s.roll()
	last := s.roll()
	s.cancel(buyers[:2]...)
	s.refund(buyers[2])
	s.equal("left over", s.leftover(), int64(2))
	for range 2 {
		s.must(s.twice().Err)
		s.equal("available", s.availableIn(last), []int64{3})
		s.equal("the shop's totals", s.shopTotals(), "2 0 3")
	}
	s.equal("supplies", s.adjustments(), "carried 2")
	s.equal("findings", findings(s.repair()), []string(nil))
}

func TestAShopWithItsOwnTableMovesLeftoversByAnAdjustment(t *testing.T) {
	s := newSelling(t, 5)
	buyers := s.sell(3)
	s.sql(`UPDATE seckill.reference_version SET is_applied = false; UPDATE shop.stock SET total = sold`) // the table is the shop's own now
	reference, err := s.postgres.HasReferenceStock(t.Context())
	s.must(err)
	s.equal("the table counts as shop.stock", reference, false)
	next := s.roll()
	s.sql(`INSERT INTO shop.stock VALUES ($1, $2, $3, 2)`, next.ActivityID, next.SKUID, next.Version)
	s.roll() // opens the successor, now that it has a row
	s.cancel(buyers[:2]...)
	s.must(s.twice().Err)
	s.equal("left over", s.leftover(), int64(2))

	carry := func() error {
		_, err := s.operator().Adjustment(t.Context(), sales.Adjustment{
			SupplyRequest: transfer.SupplyRequest{Key: next.VersionID(), Units: 2, From: &s.scope.Version, Actor: "alice"},
		})
		return err
	}
	s.equal("refused before the total is raised", errors.Is(carry(), transfer.ErrSupplyRefused), true)
	s.sql(`UPDATE shop.stock SET total = CASE WHEN activity_version = $1 THEN 9 ELSE total - 2 END`, next.Version)
	s.must(carry())
	s.equal("refused a second time", errors.Is(carry(), transfer.ErrSupplyRefused), true)
	s.equal("available, left over", append(s.availableIn(next), s.leftover()), []int64{4, 0})
}

func TestOversoldCountsOverTheVersionsThatARollJoined(t *testing.T) {
	s := newSelling(t, 2)
	buyers := s.sell(2)
	s.cancel(buyers[0])
	next := s.roll()
	s.buy(next, "joe")
	oversold := func() int { return s.compare(reconcile.Options{}).Summary[reconcile.CheckOversold] }
	s.equal("before the payment", oversold(), 0)
	s.setStatus("PAID", 0, buyers[:1])
	s.equal("after it", oversold(), 1)

	_, err := s.operator().Adjustment(t.Context(), sales.Adjustment{SupplyRequest: transfer.SupplyRequest{Key: next.VersionID(), Units: 1, Actor: "alice"}})
	s.must(err)
	s.equal("with one more unit", oversold(), 0)
}

func TestARollOfAnEarlierReleaseIsNotOversoldByARaisedTotal(t *testing.T) {
	s := newSelling(t, 2)
	s.sell(2)
	s.sql(`UPDATE shop.stock SET total = 3`)
	s.buy(s.roll(), "joe")
	oversold := func() int { return s.compare(reconcile.Options{}).Summary[reconcile.CheckOversold] }
	s.sql(`UPDATE seckill.scope_allocation SET kept = NULL`) // as such a release left it
	s.equal("before the upgrade", oversold(), 1)
	step, err := os.ReadFile("../../../migrations/sql/00210_kept_by_earlier_rolls.sql")
	s.must(err)
	s.sql(string(step))
	s.equal("after it", oversold(), 0)
}
