//go:build integration

package rebuild_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/repair/rebuild"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

func TestALossDuringTheRebuildReopensNothing(t *testing.T) {
	t.Parallel()
	s := newShop(t, withoutFilling)
	b := s.busySale()
	for step := rebuild.ReplayTransfers; step <= rebuild.Reopen; step++ {
		s.lose(b...)
		s.before(step, func() { s.lose(b...) })
		if plan, err := s.run(); err == nil && plan.Complete() {
			t.Fatalf("a loss before step %d went unnoticed", step)
		}
		s.wantStock("lost, lost, lost", b...)
		s.rebuild(rebuild.Rebuilt)
		s.wantStock(busyStock, b...)
	}
}

func TestARebuildIgnoresTheDefaultRateWhileNothingElseIsOnSale(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	b := s.create("sku", 1)
	s.sell(b[0], 3)
	s.must(s.sales.Change(s.ctx, s.create("paused", 1), lua.StatePaused, "bob", "wrong price"))
	for sku, start := range map[string]time.Duration{"ended": -2 * time.Hour, "upcoming": 2 * time.Hour} {
		s.create(sku, 1)
		startsAt := time.Now().Add(start)
		s.exec(`UPDATE seckill.scope SET starts_at = $2, ends_at = $3 WHERE sku_id = $1`, sku, startsAt, startsAt.Add(time.Hour))
	}
	s.lose(b...)
	var rates []int
	readRate := func() {
		rate, err := s.RepairRate(s.ctx)
		s.must(err)
		rates = append(rates, rate)
	}
	s.before(rebuild.Verify, func() {
		readRate()
		s.create("selling", 1)
		readRate()
	})
	s.rebuild(rebuild.Rebuilt)
	s.wantStock("ACTIVE 7/10", b...)
	if want := []int{0, config.Default().Reconcile.Rate}; !slices.Equal(rates, want) {
		t.Errorf("the rates without and with another sale are %v, want %v", rates, want)
	}
}

// The bound is a least time, which a slow machine meets too.
func TestARebuildKeepsALoweredRate(t *testing.T) {
	t.Parallel()
	const rate, batch, orders = 4, 4, 20
	s := newShop(t, func(c *config.Config) { c.Reconcile.Rate, c.Reconcile.Batch = rate, batch })
	b := slices.Concat(s.create("first", 1), s.create("second", 1))
	for _, scope := range b {
		s.sell(scope, orders/len(b))
	}
	s.lose(b...)
	var began time.Time
	s.before(rebuild.Verify, func() { began = time.Now() })
	s.rebuild(rebuild.Rebuilt, rebuild.Rebuilt)
	if took, least := time.Since(began), (orders-batch)*time.Second/rate; took < least {
		t.Errorf("%d orders were verified in %s, want at least %s", orders, took, least)
	}
}

// A rebuild needs a connection for each of its two locks, and one for the work.
func TestARebuildStaysWithinTheLoginsConnectionLimit(t *testing.T) {
	t.Parallel()
	const skus = 12
	s := newShop(t, func(c *config.Config) {
		c.Postgres.URL = stacktest.LimitedLoginURL(t, stacktest.Shared(t), c.Postgres.URL, 3)
		c.Reconcile.Batch = 8 // each SKU is a group of its own
	})
	var all []reservation.Scope
	for i := range skus {
		b := s.create(fmt.Sprint("sku", i), 1)
		s.sell(b[0], 3)
		all = append(all, b...)
	}
	s.lose(all...)
	s.rebuild(slices.Repeat([]rebuild.Outcome{rebuild.Rebuilt}, skus)...)
	for _, scope := range all {
		s.wantStock("ACTIVE 7/10", scope)
	}
}

func TestATransferInFlightIsFinished(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	for i, lost := range [][2]int{{0, 1}, {1, 2}, {0, 2}} {
		b := s.create(fmt.Sprint("sku", i), 2)
		s.sell(b[0], 1)
		planned := s.planTransfer(b[0], b[1], 4)
		s.must(s.Redis.MoveUnits(s.ctx, []transfer.Move{{Scope: b[0], TransferID: planned.ID, Leg: transfer.LegOut, Target: 4}})[0].Err)
		s.lose(b[lost[0]:lost[1]]...)
		s.rebuild(rebuild.Rebuilt)
		s.wantStock("ACTIVE 5/6, ACTIVE 14/14", b...)
	}
}

func TestAnImportedSaleWaitsForItsShop(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	b := s.create("sku", 1)
	s.exec(`UPDATE seckill.scope SET imported = true, owner_state = state`)
	s.sell(b[0], 2)
	s.lose(b...)
	s.wantText(s.rebuild(rebuild.Rebuilt).Notes, "current_version")
	s.wantStock("PAUSED 8/10", b...)
	s.wantConsistent()

	s.must(s.redis.HSet(s.ctx, reservation.DefaultKeyspace.Meta(b[0]), "state", "ACTIVE").Err())
	_, err := s.sales.FollowOwners(s.ctx, s.activity, "", "test")
	s.must(err)
	s.wantRows(1, `seckill.scope WHERE state = 'ACTIVE'`)
}

func TestResumingARebuiltActivityKeepsThePausesOfItsSKUs(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	b := slices.Concat(s.create("paused", 1), s.create("selling", 1), s.create("wrong", 1))
	s.exec(`UPDATE seckill.scope SET imported = true, owner_state = state`)
	s.must(s.sales.Change(s.ctx, b[:1], lua.StatePaused, "bob", "wrong price"))
	s.exec(`UPDATE shop.stock SET total = 4 WHERE sku_id = 'wrong'`)
	s.lose(b...)
	s.rebuild(rebuild.Rebuilt, rebuild.Rebuilt, rebuild.Blocked)
	_, err := s.sales.Resume(s.ctx, sales.StateRequest{
		ActivityID: s.activity,
		Actor:      "alice", Reason: "as advised",
	})
	s.must(err)
	s.wantStock("PAUSED 10/10, ACTIVE 10/10, PAUSED 10/10", b...)
}

func TestWhichOrdersKeepTheirUnits(t *testing.T) {
	t.Parallel()
	for reselling, want := range map[bool]string{false: "ACTIVE 6/10", true: "ACTIVE 7/10"} {
		s := newShop(t, func(c *config.Config) { c.Returns.Enabled = reselling })
		b := s.create("sku", 1)
		sold := s.sell(b[0], 4)
		s.cancel(sold[0])
		s.cancel(sold[1])
		again := saletest.NewPurchase(b[0], sold[1].UserID, "again")
		s.must(again.Sell(s.ctx, s.db))
		s.exec(`DELETE FROM shop.orders WHERE reservation_id = $1`, sold[2].ID)
		s.lose(b...)

		v := s.rebuild(rebuild.Rebuilt).Versions[0]
		s.wantText(v.Detail, "1 order was deleted or archived")
		s.wantStock(want, b...)
		s.wantStock(fmt.Sprintf("ACTIVE %d/%d", v.Left, v.Units), b...)
		for _, p := range []saletest.Purchase{again, sold[2], sold[3]} {
			batch := s.scripts.Batch()
			result := batch.Reserve(b[0], saletest.NewPurchase(b[0], p.UserID, "more"+p.UserID).Args(time.Minute))
			s.must(batch.Run(s.ctx))
			if reply, _ := result.Get(); reply.ReservationID != p.ID {
				t.Errorf("an earlier buyer gets %+v, want reservation %s", reply, p.ID)
			}
		}
		if found := s.reconcile().Summary; found[reconcile.CheckOrderMissing] != 1 {
			t.Errorf("the archived order is not reported: %v", found)
		}
	}
}

func TestAnAcceptedEditKeepsItsUnitAtHome(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	b := slices.Concat(s.create("large", 1), s.create("small", 1))
	s.exec(`DROP VIEW seckill.stock_evidence`)
	s.exec(`UPDATE shop.orders SET sku_id = 'small' WHERE reservation_id = $1`, s.sell(b[0], 2)[0].ID)
	for _, f := range s.reconcile().Findings {
		if f.Check == reconcile.CheckOrderScopeMismatch && f.Scope.SKUID == "large" {
			accepted := f.Difference()
			accepted.OrderSKUID, accepted.By, accepted.Reason = "small", "bob", "another size"
			s.must(s.Postgres.Accept(s.ctx, []stockcount.Acceptance{accepted}))
		}
	}
	s.lose(b...)
	s.rebuild(rebuild.Rebuilt, rebuild.Rebuilt)
	s.wantStock("ACTIVE 8/10, ACTIVE 10/10", b...)
	s.wantConsistent()
}

func TestWhatKeepsASalePaused(t *testing.T) {
	t.Parallel()
	s := newShop(t, withoutFilling, func(c *config.Config) { c.Stock.Follow = config.FollowOff })
	lowered, soldOut, uneven, late := s.create("a", 1), s.create("b", 1), s.create("c", 2), s.create("d", 1)
	s.exec(`UPDATE shop.stock SET total = 4 WHERE sku_id = 'a'`)
	saletest.BeyondQuota(t, s.db, func() {
		for range 11 {
			s.must(s.buyer(soldOut[0]).Order(s.ctx, s.db))
			s.must(s.buyer(uneven[0]).Sell(s.ctx, s.db))
		}
	})
	all := slices.Concat(lowered, soldOut, uneven, late)
	s.lose(all...)
	s.before(rebuild.Verify, func() { s.must(s.buyer(late[0]).Sell(s.ctx, s.db)) })
	plan := s.rebuild(rebuild.Blocked, rebuild.Rebuilt, rebuild.Blocked, rebuild.Rebuilt)
	s.wantStock("PAUSED 10/10, ACTIVE 0/10, PAUSED 0/10, PAUSED 10/10, ACTIVE 9/10", all...)
	s.wantText(plan.Versions[0].Detail, "offers_too_many")
	s.wantText(plan.Versions[2].Detail, "deficit")
	s.wantText(plan.Versions[0].Detail, "reconciler sale resume --activity "+s.activity+" --sku a --version 1")
	s.must(s.sales.Change(s.ctx, lowered, lua.StateActive, "alice", "as advised"))
}

func TestActiveOrdersGetUnitsBeforeCancelledOnes(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	b := s.create("sku", 2)
	for _, p := range s.sell(b[1], 10) {
		s.cancel(p)
	}
	for range 12 {
		s.must(s.buyer(b[0]).Sell(s.ctx, s.db))
	}
	s.lose(b...)
	s.rebuild(rebuild.Rebuilt)
	s.wantStock("ACTIVE 0/12, ACTIVE 0/8", b...)
	s.wantConsistent()
}
