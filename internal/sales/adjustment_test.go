package sales_test

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/allocator"
	"github.com/seckill/reconciler/internal/devstack/saletest"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/internal/doctor"
	"github.com/seckill/reconciler/internal/reconcilerun"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/migrations"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/transfer"
)

// newAdjustmentBench is a version on sale with 10 units in each bucket.
func newAdjustmentBench(t *testing.T, buckets int64) bench {
	t.Helper()
	b := newBench(t)
	b.spec.Total, b.spec.Buckets = 10*buckets, buckets
	b.create()
	return b
}

func (b bench) succeeds(err error) {
	b.t.Helper()
	if err != nil {
		b.t.Fatal(err)
	}
}

func (b bench) request(units int64) sales.Adjustment {
	return sales.Adjustment{SupplyRequest: transfer.SupplyRequest{Key: b.spec.ID(), Units: units, ID: transfer.NewID(), Actor: "ann", Reason: "test"}}
}

func (b bench) adjustment(units int64) sales.Adjusted {
	b.t.Helper()
	done, err := b.Adjustment(b.t.Context(), b.request(units))
	b.succeeds(err)
	return done
}

func (b bench) wantRefusal(s sales.Adjustment, says string) {
	b.t.Helper()
	for _, s.DryRun = range []bool{true, false} {
		if _, err := b.Adjustment(b.t.Context(), s); !errors.Is(err, transfer.ErrSupplyRefused) || !strings.Contains(err.Error(), says) {
			b.t.Errorf("dry run %v: got %v, want a refusal with %q", s.DryRun, err, says)
		}
	}
}

// dyingAfter returns a manager that acts as if killed after the given number of changes to either store.
func (b bench) dyingAfter(changes int) *sales.Manager {
	permit := func(context.Context) error {
		if changes--; changes < 0 {
			return errors.New("killed")
		}
		return nil
	}
	return &sales.Manager{Redis: b.Redis.Guarded(permit), Postgres: b.Postgres.Guarded(permit)}
}

// How far an interrupted stock adjustment gets.
const (
	recorded     = 1
	movedInRedis = 2
)

func (b bench) interrupted(s sales.Adjustment, changes int) transfer.Transfer {
	b.t.Helper()
	done, err := b.dyingAfter(changes).Adjustment(b.t.Context(), s)
	if !errors.Is(err, sales.ErrAdjustmentUnfinished) {
		b.t.Fatalf("got %v, want an unfinished supply", err)
	}
	return done.Rows[0]
}

// asDaemon is the bench with the daemon's permissions, which include none on shop.stock.
func (b bench) asDaemon() bench {
	b.t.Helper()
	url := stacktest.LoginURL(b.t, stacktest.Shared(b.t), b.owner.Config().ConnString(), "seckill_daemon")
	store, err := pgstore.Open(b.t.Context(), saletest.Postgres(url))
	b.succeeds(err)
	b.t.Cleanup(store.Close)
	b.Manager = &sales.Manager{Redis: b.Redis, Postgres: store}
	return b
}

// transferJob is one pass of the daemon's job.
func (b bench) transferJob() {
	b.t.Helper()
	_, err := allocator.NewFiller(b.Redis, b.Postgres, "test").Worker.Pass(b.t.Context())
	b.succeeds(err)
}

// failOver undoes a row's write to Redis.
func (b bench) failOver(row transfer.Transfer) {
	b.t.Helper()
	b.succeeds(b.redis.Del(b.t.Context(), row.Scope().TransferKey(row.ID)).Err())
	for _, field := range []string{"initial", "available"} {
		b.succeeds(b.redis.HIncrBy(b.t.Context(), row.Scope().StockKey(), field, -row.Units()).Err())
	}
}

// wantUnits checks the total in shop.stock and each bucket's initial stock in Redis.
func (b bench) wantUnits(inShop int64, inRedis ...int64) {
	b.t.Helper()
	var initial []int64
	for _, s := range b.Redis.Snapshots(b.t.Context(), b.spec.Scopes()) {
		b.succeeds(s.Err)
		initial = append(initial, s.Initial)
	}
	if total, _ := b.stock(b.spec, b.spec.Version); total != inShop || !slices.Equal(initial, inRedis) {
		b.t.Fatalf("the shop has %d and Redis %v, want %d and %v", total, initial, inShop, inRedis)
	}
}

// wantSumFindings runs the checks that add up a version's units.
func (b bench) wantSumFindings(want ...string) {
	b.t.Helper()
	report, err := reconcilerun.Reconciler(b.Redis, b.Postgres).Run(b.t.Context(), reconcile.Options{
		Settle: time.Millisecond, StuckAfter: time.Nanosecond,
		Checks: []string{reconcile.CheckAllocationMismatch, reconcile.CheckOversold, reconcile.CheckStuckTransfer, reconcile.CheckTransferConflict},
	})
	b.succeeds(err)
	var got []string
	for _, f := range report.Findings {
		got = append(got, f.Check)
	}
	if !slices.Equal(got, want) || len(report.Incomplete) > 0 {
		b.t.Errorf("want %v, got %+v %+v", want, report.Findings, report.Incomplete)
	}
}

func (b bench) wantDoctor(state doctor.State, says string) {
	b.t.Helper()
	rows := doctor.Postgres(b.Postgres.Examine(b.t.Context()))
	if !slices.ContainsFunc(rows, func(r doctor.Row) bool { return r.State == state && strings.Contains(fmt.Sprint(r), says) }) {
		b.t.Errorf("want %v with %q, got %+v", state, says, rows)
	}
}

// adoptStock makes shop.stock an adopter's table, which the reconciler does not write.
func (b bench) adoptStock() { b.exec(`DELETE FROM seckill.reference_version`) }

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

// Redis never has more than the shop: the total is raised first and lowered last.
func TestAdjustmentKilledAtEveryStep(t *testing.T) {
	t.Parallel()
	b := newAdjustmentBench(t, 1)
	daemon := b.asDaemon()
	repeat := func(s sales.Adjustment) {
		if done, err := b.Adjustment(t.Context(), s); err != nil || !done.Repeated || done.Units != s.Units {
			t.Fatalf("repeated: %+v, %v", done, err)
		}
	}
	for _, finish := range []func(sales.Adjustment){repeat, func(sales.Adjustment) { daemon.transferJob() }} {
		for _, c := range []struct {
			units                   int64
			changes                 int
			inShop, inRedis, atRest int64
		}{{5, recorded, 15, 10, 15}, {-5, recorded, 15, 15, 10}, {5, movedInRedis, 15, 15, 15}, {-5, movedInRedis, 15, 10, 10}} {
			s := b.request(c.units)
			b.interrupted(s, c.changes)
			b.wantUnits(c.inShop, c.inRedis)
			finish(s)
			b.wantUnits(c.atRest, c.atRest)
		}
	}
	if _, err := b.dyingAfter(0).Adjustment(t.Context(), b.request(5)); err == nil {
		t.Error("a supply that could not be recorded succeeded")
	}
	if _, err := daemon.Adjustment(t.Context(), b.request(5)); !strings.Contains(fmt.Sprint(err), "seckill_operator") {
		t.Errorf("adding with the daemon's rights: %v", err)
	}
	b.wantUnits(10, 10)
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
			func() { _ = b.Postgres.BeginAdjustment(t.Context(), s.SupplyRequest, plan.Rows, false) },
			func() { _ = b.Postgres.BookWithdrawal(t.Context(), withdrawal, 4) })
	}
	var all sync.WaitGroup
	for _, call := range calls {
		all.Go(call)
	}
	all.Wait()
	b.wantUnits(13, 6)
}

func TestAdjustmentIsRepeatedAfterAFailover(t *testing.T) {
	t.Parallel()
	b := newAdjustmentBench(t, 1)
	for _, units := range []int64{5, -8} {
		done := b.adjustment(units)
		b.failOver(done.Rows[0])
		b.wantSumFindings(reconcile.CheckStuckTransfer)
		b.transferJob()
		b.wantUnits(done.Total, done.Total)
		b.wantSumFindings()
	}
	b.exec(`DELETE FROM seckill.stock_supply WHERE amount < 0; UPDATE seckill.scope SET withdrawn = 0`) // as by a restore
	b.wantSumFindings(reconcile.CheckAllocationMismatch)
	b.wantRefusal(b.request(1), "have 7 units and should have 15")
}

func TestWithdrawalPutsBackWhatIsSold(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		prepare func(bench)
		inShop  int64
	}{
		"reference":      {func(bench) {}, 7},
		"own table":      {bench.adoptStock, 10},
		"without a view": {func(b bench) { b.adoptStock(); b.exec(`DROP VIEW seckill.stock_evidence`) }, 10},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newAdjustmentBench(t, 1)
			c.prepare(b)
			s := b.request(-5)
			b.interrupted(s, movedInRedis)
			b.sell(b.spec, 7) // Redis has lost their reservations
			if done, err := b.Adjustment(t.Context(), s); !errors.Is(err, sales.ErrAdjustmentShort) || done.Units != -3 || done.Total != 7 {
				t.Errorf("%+v, %v", done, err)
			}
			b.wantUnits(c.inShop, 7)
			b.wantSumFindings()
			b.wantRefusal(b.request(-1), "only 0 units can be spared")
		})
	}
}

func TestCancelledWithdrawalPutsBackALateLeg(t *testing.T) {
	t.Parallel()
	b := newAdjustmentBench(t, 1)
	s := b.request(-10)
	row := b.interrupted(s, recorded)
	b.reserve(b.spec, "faster")
	if _, err := b.Adjustment(t.Context(), s); !errors.Is(err, sales.ErrAdjustmentShort) || !strings.Contains(err.Error(), "0 of 10; 9 are available") {
		t.Fatal(err)
	}
	b.adjustment(1)
	b.Redis.MoveUnits(t.Context(), []transfer.Move{{Scope: row.Scope(), TransferID: row.ID, Leg: transfer.LegOut, Target: row.Amount}})
	b.wantUnits(11, 1)
	b.transferJob()
	b.wantUnits(11, 11)
	if now, err := b.Postgres.Transfer(t.Context(), row.ID); now.State != transfer.Cancelled {
		t.Errorf("%+v, %v", now, err)
	}
}

func TestAdjustmentWithAnOwnStockTable(t *testing.T) {
	t.Parallel()
	b := newAdjustmentBench(t, 1)
	b.adoptStock()
	s := b.request(5)
	s.TotalRaised = true // the view overrides the flag
	b.wantRefusal(s, "shows 10, and must show 15")
	b.exec(`UPDATE shop.stock SET total = 15`)
	b.adjustment(5)
	b.wantRefusal(s, "shows 15, and must show 20")
	if done := b.adjustment(-3); !done.OwnStock {
		t.Errorf("%+v", done)
	}
	b.wantUnits(15, 12)
	b.wantDoctor(doctor.Warning, "lower the total in your stock table to 12")
	b.exec(`UPDATE shop.stock SET total = 11`)
	b.wantDoctor(doctor.Warning, "queued and then refused")
	b.exec(`UPDATE shop.stock SET total = 12`)
	b.wantDoctor(doctor.OK, "12 units (5 added, 3 withdrawn)")
	b.exec(`DROP VIEW seckill.stock_evidence`)
	b.wantRefusal(b.request(5), "--total-raised that it is 17")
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

// An older daemon reads scope_allocation.total, and recounts nothing that exceeds it.
func TestFirstAdjustmentLocksOlderReleasesOut(t *testing.T) {
	t.Parallel()
	b := newAdjustmentBench(t, 1)
	wantTotal := func(want int64) {
		t.Helper()
		var total int64
		b.succeeds(b.owner.QueryRow(t.Context(), `SELECT total FROM seckill.scope_allocation`).Scan(&total))
		if total != want {
			t.Errorf("an older daemon reads the total %d, want %d", total, want)
		}
	}
	b.wantRefusal(b.request(-11), "available")
	wantTotal(10)
	b.interrupted(b.request(-1), recorded)
	wantTotal(0)
	b.adjustment(3)
	takeBackAdjustments := func() error {
		for {
			undone, err := migrations.Down(t.Context(), b.owner.Config().ConnString(), migrations.Options{})
			if err != nil || undone[0].Version == 55 {
				return err
			}
		}
	}
	if err := takeBackAdjustments(); !strings.Contains(fmt.Sprint(err), "has supplies") {
		t.Fatalf("migrate down: %v", err)
	}
	b.exec(`UPDATE seckill.scope SET starts_at = now() - interval '3h', ends_at = now() - interval '2h', retention_until = now() - interval '1h'`)
	b.succeeds(takeBackAdjustments())
	wantTotal(10)
}
