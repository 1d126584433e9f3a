//go:build integration

package sales_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/setup/doctor"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/lua"
)

func (b bench) wantDoctor(state doctor.State, says string) {
	b.t.Helper()
	rows := doctor.Postgres(b.Postgres.Examine(b.t.Context()))
	if !slices.ContainsFunc(rows, func(r doctor.Row) bool { return r.State == state && strings.Contains(fmt.Sprint(r), says) }) {
		b.t.Errorf("want %v with %q, got %+v", state, says, rows)
	}
}

func TestAdjustmentSpreadsOverTheBuckets(t *testing.T) {
	t.Parallel()
	b := newAdjustmentBench(t, 3)
	b.adjustment(4)
	b.wantUnits(34, 12, 11, 11)
	b.adjustment(1)
	b.wantUnits(35, 12, 12, 11)
	one := b.request(20)
	one.Bucket = new(int64(2))
	_, err := b.Adjustment(t.Context(), one)
	b.succeeds(err)
	b.adjustment(-22)
	b.wantUnits(33, 11, 11, 11)
	b.succeeds(b.Postgres.Registry.HoldScopes(t.Context(), b.spec.Scopes()[:1], "ann", "test"))
	b.adjustment(-22)
	b.wantUnits(11, 11, 0, 0)
	b.wantSumFindings()
	b.create() // the same description still fits
	b.wantUnits(11, 11, 0, 0)
	if added, withdrawn, err := b.Postgres.AdjustedUnits(t.Context()); added != 25 || withdrawn != 44 {
		t.Errorf("%v added, %v withdrawn, %v", added, withdrawn, err)
	}
}

func TestAddedUnitsAreSold(t *testing.T) {
	t.Parallel()
	b := newAdjustmentBench(t, 1)
	b.adjustment(-10)
	if got := b.reserve(b.spec, "early"); got.Code != lua.ReserveSoldOut {
		t.Errorf("after the withdrawal: %+v", got)
	}
	b.adjustment(12)
	if got := b.reserve(b.spec, "late"); got.Code != lua.ReserveAccepted {
		t.Errorf("after the addition: %+v", got)
	}
	b.sell(b.spec, 12)
	b.wantSumFindings()
}

// The activity's lock can be lost, so the transactions alone must prevent double counting.
func TestConcurrentAdjustmentsCountOnce(t *testing.T) {
	t.Parallel()
	b := newAdjustmentBench(t, 1)
	withdrawal := b.interrupted(b.request(-4), movedInRedis)
	s := b.request(7)
	s.DryRun = true
	var calls []func()
	for range 4 {
		plan, err := b.Adjustment(t.Context(), s)
		b.succeeds(err)
		calls = append(calls,
			func() { _ = b.Postgres.BeginAdjustment(t.Context(), s.SupplyRequest, plan.Rows) },
			func() { _ = b.Postgres.BookWithdrawal(t.Context(), withdrawal, 4) })
	}
	var all sync.WaitGroup
	for _, call := range calls {
		all.Go(call)
	}
	all.Wait()
	b.wantUnits(13, 6)
}

func TestAdjustmentWithAnOwnStockTable(t *testing.T) {
	t.Parallel()
	b := newAdjustmentBench(t, 1)
	b.adoptStock()
	s := b.request(5)
	s.TotalRaised = true // the view overrides the flag
	b.wantRefusal(s, "has 10 free, which is 5 too few")
	b.exec(`UPDATE shop.stock SET total = 15`)
	b.adjustment(5)
	b.wantRefusal(s, "has 15 free, which is 5 too few")
	if done := b.adjustment(-3); !done.OwnStock {
		t.Errorf("%+v", done)
	}
	b.wantUnits(15, 12)
	b.wantDoctor(doctor.Warning, "lower your stock by 3 now")
	b.exec(`UPDATE shop.stock SET total = 11`)
	b.wantDoctor(doctor.OK, "your table has 11 free") // the daemon withholds a shortage
	b.exec(`UPDATE shop.stock SET total = 12`)
	b.wantDoctor(doctor.OK, "12 units (5 added, 3 withdrawn)")
	b.exec(`DROP VIEW seckill.stock_evidence`)
	b.wantRefusal(b.request(5), "`--total-raised` that it is 17")
	_, err := b.Adjustment(t.Context(), s)
	b.succeeds(err)
	b.wantUnits(12, 17)
	b.wantDoctor(doctor.OK, "cannot be compared")
	b.interrupted(b.request(-1), recorded)
	b.wantDoctor(doctor.Warning, "is unfinished")
	if open, _, err := b.Postgres.OpenTransfers(t.Context()); open != 1 {
		t.Errorf("the metric counts %d open rows, %v", open, err)
	}
}

func TestAdjustmentRefusals(t *testing.T) {
	t.Parallel()
	b := newAdjustmentBench(t, 2)
	used := b.adjustment(2).ID
	for says, change := range map[string]func(*sales.Adjustment){
		"at least 1 unit":                func(s *sales.Adjustment) { s.Units = 0 },
		"below 2^53":                     func(s *sales.Adjustment) { s.Units = math.MaxInt64 },
		"keep the total":                 func(s *sales.Adjustment) { s.Units = math.MinInt64 },
		"only 22 units":                  func(s *sales.Adjustment) { s.Units = -23 },
		"the buckets 0 to 1":             func(s *sales.Adjustment) { s.Bucket = new(transfer.Shop) },
		"is not registered":              func(s *sales.Adjustment) { s.Key.Version++ },
		"sku_id":                         func(s *sales.Adjustment) { s.Key.SKUID = "" },
		"another stock adjustment, of +": func(s *sales.Adjustment) { s.ID = used },
	} {
		s := b.request(1)
		change(&s)
		b.wantRefusal(s, says)
	}
	b.exec(`UPDATE seckill.scope SET starts_at = now() - interval '2h', ends_at = now() - interval '1h'`)
	b.wantRefusal(b.request(1), "the sale has ended")
	b.sell(b.spec, 1) // an order that has no unit in Redis
	b.adjustment(2)
	b.change(lua.StateClosed)
	b.wantRefusal(b.request(-1), "is CLOSED")
	b.wantUnits(24, 12, 12)
}
