package rebuild_test

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/servicetest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/repair/rebuild"
	"github.com/seckill/reconciler/internal/repair/reconcilerun"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/services"
	"github.com/seckill/reconciler/internal/telemetry"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// shop is one activity on real Redis and PostgreSQL. The tests of the command read the backlog from a real RocketMQ.
type shop struct {
	*rebuild.Rebuilder
	*services.Services

	t        *testing.T
	ctx      context.Context
	activity string
	redis    redis.UniversalClient
	scripts  *lua.Runner
	db       *pgxpool.Pool
	daemon   *daemon.Daemon
	sales    *sales.Manager
	backlog  func() worker.Group
	buyers   int
}

func newShop(t *testing.T, changes ...func(*config.Config)) *shop {
	t.Helper()

	base := saletest.NewShop(t, stacktest.Shared(t), "seckill_daemon", "seckill_operator")
	base.Config.Redis.Addrs = []string{stacktest.EmptyRedis(t)}
	base.Config.Fencer.Settle = time.Millisecond
	base.Config.Reconcile.Settle = time.Millisecond
	base.Configure(changes...)

	s := &shop{t: t, ctx: t.Context(), activity: stacktest.Scope(t).ActivityID, db: base.DB, backlog: func() worker.Group { return worker.Group{Online: 1} }}
	s.redis, s.scripts = base.RedisClient()

	var err error
	s.daemon, err = daemon.Open(s.ctx, daemon.Options{Config: base.Config, Logger: slog.New(slog.DiscardHandler), Metrics: telemetry.NewMetrics("test")})
	s.must(err)
	t.Cleanup(func() { s.daemon.Close(context.WithoutCancel(s.ctx)) })

	s.Rebuilder = s.daemon.Approver().Rebuilder()
	s.SetConsumers(s)
	s.Services = s.daemon.Services
	s.sales = s.Sales

	return s
}

func (s *shop) Backlog(context.Context, string) worker.Group { return s.backlog() }

func (s *shop) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

func (s *shop) exec(sql string, args ...any) {
	s.t.Helper()
	saletest.Exec(s.t, s.db, sql, args...)
}

func (s *shop) wantRows(want int, from string) {
	s.t.Helper()
	if n := saletest.Value[int](s.t, s.db, `SELECT count(*) FROM `+from); n != want {
		s.t.Errorf("%d rows in %s, want %d", n, from, want)
	}
}

const openTasks = `seckill.manual_task WHERE kind = 'config_missing' AND state = 'open'`

// create opens version 1 of a SKU, with ten units in each bucket.
func (s *shop) create(sku string, buckets int64) []reservation.Scope {
	return s.createVersion(sku, 1, buckets)
}

func (s *shop) createVersion(sku string, version, buckets int64) []reservation.Scope {
	s.t.Helper()
	spec := servicetest.Spec(reservation.VersionID{ActivityID: s.activity, SKUID: sku, Version: version}, 10*buckets, buckets)
	spec.Retention = 24 * time.Hour
	s.must(s.sales.CreateAll(s.ctx, []sales.Spec{spec}, "test", nil))
	return spec.Scopes()
}

func (s *shop) buyer(scope reservation.Scope) saletest.Purchase {
	s.buyers++
	return saletest.NewPurchase(scope, fmt.Sprint("u", s.buyers), fmt.Sprint("q", s.buyers))
}

func (s *shop) sell(scope reservation.Scope, n int) (sold []saletest.Purchase) {
	s.t.Helper()
	for range n {
		p := s.buyer(scope)
		p.Reserve(s.t, s.scripts, time.Hour, reservation.StatusEnqueued, reservation.StatusOrderCreated)
		s.must(p.Sell(s.ctx, s.db))
		sold = append(sold, p)
	}
	return sold
}

func (s *shop) cancel(p saletest.Purchase) { s.exec(`SELECT shop.cancel_order($1)`, "o-"+p.ID) }

func (s *shop) planTransfer(from, to reservation.Scope, units int64) transfer.Transfer {
	s.t.Helper()
	planned, _, err := s.Allocator.As("test").Filler().Planner.Plan(s.ctx, transfer.Request{
		Key: from.VersionID(), Donor: from.Bucket, Receiver: to.Bucket, Amount: units, Actor: "test", Reason: "demand",
	})
	s.must(err)
	return planned
}

func (s *shop) transfer(from, to reservation.Scope, units int64) {
	s.planTransfer(from, to, units)
	s.work(daemon.JobTransfer)
}

func (s *shop) adjustment(to reservation.Scope, units int64) {
	s.t.Helper()
	_, err := s.sales.Adjustment(s.ctx, sales.Adjustment{
		Key: to.VersionID(), Bucket: &to.Bucket, Units: units, Actor: "test", Reason: fmt.Sprint("delivery of ", units),
	})
	s.must(err)
}

// work runs jobs of the daemon, which fail while a bucket is lost.
func (s *shop) work(jobs ...string) {
	for _, job := range jobs {
		_, _ = s.daemon.Step(s.ctx, job)
	}
}

// lose deletes all keys of the buckets, and the activity's current version.
func (s *shop) lose(scopes ...reservation.Scope) {
	s.t.Helper()
	keys := []string{reservation.DefaultKeyspace.CurrentVersion(s.activity)}
	for _, scope := range scopes {
		keys = append(keys, s.redis.Keys(s.ctx, "*{"+scope.Tag()+"}*").Val()...)
	}
	s.must(s.redis.Del(s.ctx, keys...).Err())
	lost, err := s.LostBuckets(s.ctx, s.activity)
	s.must(err)
	s.must(s.Postgres.ReportTasks(s.ctx, pgstore.LostBucketTasks(lost)))
}

func (s *shop) run() (*rebuild.Plan, error) {
	return s.Run(s.ctx, s.activity, "alice", "Redis is empty")
}

// rebuild expects an outcome for each version.
func (s *shop) rebuild(want ...rebuild.Outcome) *rebuild.Plan {
	s.t.Helper()
	plan, err := s.run()
	s.must(err)
	if len(plan.Versions) != len(want) {
		s.t.Fatalf("%d versions, want %d", len(plan.Versions), len(want))
	}
	for i, v := range plan.Versions {
		if v.Outcome != want[i] {
			s.t.Fatalf("%s has outcome %d, want %d: %s", v.VersionID, v.Outcome, want[i], v.Detail)
		}
	}
	return plan
}

// before runs do once, when the next rebuild reaches a step.
func (s *shop) before(step rebuild.Step, do func()) {
	s.Progress = func(p rebuild.Progress) {
		if p.Step == step {
			s.Progress = nil
			do()
		}
	}
}

// stock describes the buckets as "STATE available/initial".
func (s *shop) stock(scopes ...reservation.Scope) string {
	var all []string
	for _, snapshot := range s.Redis.Snapshots(s.ctx, scopes) {
		if snapshot.Configured() {
			all = append(all, fmt.Sprintf("%s %d/%d", snapshot.State, snapshot.Available, snapshot.Initial))
		} else {
			all = append(all, "lost")
		}
	}
	return strings.Join(all, ", ")
}

func (s *shop) wantStock(want string, scopes ...reservation.Scope) {
	s.t.Helper()
	if got := s.stock(scopes...); got != want {
		s.t.Errorf("the stock is %q, want %q", got, want)
	}
}

func (s *shop) reconcile() *reconcile.Report {
	s.t.Helper()
	report, err := s.NewReconciler().Run(s.ctx, reconcilerun.Options(s.daemon.Config(), reservation.Selection{}, true))
	s.must(err)
	return report
}

func (s *shop) wantConsistent() {
	s.t.Helper()
	if report := s.reconcile(); report.Verdict != reconcile.VerdictConsistent {
		s.t.Errorf("%s: %+v %+v", report.Verdict, report.Findings, report.Incomplete)
	}
	s.wantRows(0, openTasks)
}

func (s *shop) wantText(got any, want string) {
	s.t.Helper()
	if !strings.Contains(fmt.Sprint(got), want) {
		s.t.Errorf("%q does not contain %q", fmt.Sprint(got), want)
	}
}

// hideColumn makes the order view return NULL for a column of one SKU.
func (s *shop) hideColumn(column, sku string) {
	s.exec(`ALTER TABLE shop.orders ALTER ` + column + ` DROP NOT NULL`)
	s.exec(`UPDATE shop.orders SET `+column+` = NULL WHERE sku_id = $1`, sku)
}
