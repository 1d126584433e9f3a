package sales_test

import (
	"errors"
	"testing"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reconcile/stockcount"
	"github.com/seckill/reconciler/reservation"
)

func (b bench) hold() {
	b.t.Helper()
	b.succeeds(b.Postgres.Registry.HoldScopes(b.t.Context(), b.spec.Scopes(), "ann", "test"))
}

// Two units are in both bucket 0 and bucket 1, which have none available. Bucket 2 has the other 22.
func TestRollLeavesDoubledUnitsBehind(t *testing.T) {
	t.Parallel()
	b := newAdjustmentBench(t, 3)
	b.adoptStock()
	move := func(donor, receiver, units int64) transfer.Transfer {
		row := transfer.Transfer{ID: transfer.NewID(), Key: b.spec.ID(), Donor: donor, Receiver: receiver, Amount: units, State: transfer.Planned, CreatedBy: "ann", Reason: "test"}
		b.succeeds(b.Postgres.CreateTransfers(t.Context(), []transfer.Transfer{row}))
		b.transferJob()
		return row
	}
	doubled := move(0, 1, 2)
	move(1, 2, 12)
	doubled.Receiver = transfer.Shop // so that only the donor's leg is undone
	b.failOver(doubled)
	for range 10 {
		b.takeUnit()
	}
	b.exec(`UPDATE shop.orders SET status = 'CANCELLED' WHERE order_id IN (SELECT order_id FROM shop.orders OFFSET 8)`)
	b.exec(`UPDATE shop.stock SET sold = 8`)
	b.changeTo(lua.StateActive)
	b.wantSumFindings(reconcile.CheckStuckTransfer)

	b.exec(`UPDATE seckill.scope_allocation SET successor = activity_version + 1`) // a roll was killed before its pause
	b.wantSumFindings(reconcile.CheckStuckTransfer)

	if rolled, err := b.roll(); err != nil || rolled[0].Left != 20 {
		t.Errorf("%+v, %v; want 20 left", rolled, err)
	}
	b.wantSumFindings()
}

func TestRollIsRefusedBesideUnbookedUnits(t *testing.T) {
	t.Parallel()
	b := newAdjustmentBench(t, 1)
	b.interrupted(b.request(-4), movedInRedis)
	b.hold()
	if _, err := b.roll(); !errors.Is(err, pgstore.ErrAdjustmentOpen) {
		t.Errorf("got %v", err)
	}
	b.wantStates("ACTIVE")
}

func TestRollOfAnOwnTableWaitsForAnUndoneWithdrawal(t *testing.T) {
	t.Parallel()
	b := newAdjustmentBench(t, 1)
	b.adoptStock()
	b.failOver(b.adjustment(-4).Rows[0])
	b.hold()
	if _, err := b.roll(); !errors.Is(err, pgstore.ErrAdjustmentOpen) {
		t.Errorf("got %v", err)
	}
}

// Buyers have taken all of a bucket before a withdrawal got its units, and no more come free.
func TestRollAllowsForAWithdrawalThatFindsNoUnit(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		soldInShop, left int64
		noStockView      bool
	}{
		"the shop lacks the units":             {soldInShop: 10, left: 8},
		"cancelled orders hold them":           {soldInShop: 8, left: 8},
		"the shop may not have restocked them": {soldInShop: 8, left: 8, noStockView: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newAdjustmentBench(t, 2)
			request := b.request(-2)
			request.Bucket = new(int64(0))
			done, err := b.Adjustment(t.Context(), request)
			b.succeeds(err)
			b.adoptStock()
			b.failOver(done.Rows[0])
			for range 10 {
				b.takeUnit()
			}
			b.exec(`UPDATE shop.orders SET status = 'CANCELLED' WHERE order_id IN (SELECT order_id FROM shop.orders OFFSET $1)`, c.soldInShop)
			b.exec(`UPDATE shop.stock SET sold = $1`, c.soldInShop)
			if c.noStockView {
				b.exec(`DROP VIEW seckill.stock_evidence`)
			}
			b.wantSumFindings(reconcile.CheckStuckTransfer)
			b.duringProofs(func(int) { b.wantSumFindings() })
			rolled, err := b.roll()
			if err != nil || rolled[0].Left != c.left {
				t.Errorf("%+v, %v; want %d left", rolled, err, c.left)
			}
			b.wantSumFindings()
		})
	}
}

// The proof passes once an operator has accepted the damage.
func TestRollHandsOnNoUnitThatNeverExisted(t *testing.T) {
	t.Parallel()
	b := newAdjustmentBench(t, 2)
	b.adoptStock()
	for _, field := range []string{"initial", "available"} {
		b.redis.HIncrBy(t.Context(), reservation.DefaultKeyspace.Stock(b.spec.Scopes()[0]), field, 50)
	}
	b.takeUnit()
	report, err := (&reconcile.Reconciler{Registry: b.Postgres.Registry, Stocks: b.Redis, Orders: b.Postgres}).Run(t.Context(), reconcile.Options{})
	b.succeeds(err)
	for _, f := range report.Findings {
		accepted := f.Difference()
		accepted.By, accepted.Reason = "ann", "test"
		b.succeeds(b.Postgres.Accept(t.Context(), []stockcount.Acceptance{accepted}))
	}
	if rolled, err := b.roll(); err != nil || rolled[0].Left != 19 {
		t.Errorf("%+v, %v; want 19 left", rolled, err)
	}
}
