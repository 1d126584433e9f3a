//go:build integration

package scale_test

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/servicetest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/services"
	"github.com/seckill/reconciler/internal/telemetry"
	"github.com/seckill/reconciler/reservation"
)

func TestMain(m *testing.M) { stacktest.RunWithoutLeaks(m) }

// shop is one activity in a database of its own. Its stores count their round trips.
type shop struct {
	t        *testing.T
	activity string
	base     *saletest.Shop
	redis    *redisstore.Store
	writing  redis.UniversalClient // the pool of redis that changes data
	postgres *pgstore.Store
	db       *pgx.Conn // the test's only session, as the superuser
	trips    trips
	skus     int
}

func newShop(t *testing.T) *shop {
	t.Helper()
	t.Parallel()

	base := saletest.NewShop(t, stacktest.Shared(t))
	store, clients := base.RedisStore()
	s := &shop{t: t, activity: stacktest.Scope(t).ActivityID, base: base, redis: store, writing: clients.Mutating, db: saletest.Connect(t, base.URL)}
	s.postgres = s.open(0)

	clients.Limit(redisstore.NewLimiter(100)) // it cuts long pipelines into several round trips, and never waits
	clients.Reading.AddHook(&s.trips)
	clients.Mutating.AddHook(&s.trips)

	return s
}

func (s *shop) open(conns int) *pgstore.Store {
	s.t.Helper()
	settings := saletest.Postgres(s.base.URL)
	settings.MaxConns = conns
	store, err := pgstore.Open(s.t.Context(), settings, func(c *pgx.ConnConfig) { c.Tracer = &s.trips })
	s.must(err)
	s.t.Cleanup(store.Close)
	return store
}

func (s *shop) openDaemon(mode string) *daemon.Daemon {
	s.t.Helper()

	c := s.base.Config
	c.Mode = mode

	d, err := daemon.Open(s.t.Context(), daemon.Options{Config: c, Logger: slog.New(slog.DiscardHandler), Metrics: telemetry.NewMetrics("test")})
	s.must(err)
	s.t.Cleanup(func() { d.Close(context.WithoutCancel(s.t.Context())) })

	return d
}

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

// create opens n more SKUs, as `sale create --file` does.
func (s *shop) create(n int, version int64) (scopes []reservation.Scope) {
	s.t.Helper()
	specs := make([]sales.Spec, n)
	for i := range specs {
		specs[i] = servicetest.Spec(reservation.VersionID{ActivityID: s.activity, SKUID: fmt.Sprint("s", s.skus+i), Version: version}, 1000, 1)
		specs[i].StartsIn = new(time.Duration(0))
		scopes = append(scopes, specs[i].Scopes()...)
	}
	s.skus += n
	_, err := s.services().Sales.Create(s.t.Context(), sales.CreateRequest{
		Specs: specs, FromList: true, Force: true, Actor: "test",
	})
	s.must(err)
	return scopes
}

// reserve makes n reservations in each scope, and takes them along the statuses. Those that end as ORDER_CREATED get
// their orders.
func (s *shop) reserve(scopes []reservation.Scope, name string, n int, path ...reservation.Status) {
	s.t.Helper()
	pipeline := saletest.NewPipeline(s.redis.Writer())
	var skus, ids []string
	for _, scope := range scopes {
		for i := range n {
			id := fmt.Sprint(name, "-", scope.SKUID, "-", i)
			skus, ids = append(skus, scope.SKUID), append(ids, id)
			pipeline.Add(id, saletest.Purchase{Scope: scope, ID: id, UserID: id, RequestID: id}.Reserving(15*time.Minute))
			pipeline.Add(id, saletest.WalkingWithOrder(scope, id, path...)...)
		}
	}
	s.must(pipeline.Run(s.t.Context()))
	if len(path) > 0 && path[len(path)-1] == reservation.StatusOrderCreated {
		s.order(scopes[0].Version, skus, ids, "PAID")
		s.exec(`UPDATE shop.stock SET sold = sold + $2 WHERE sku_id = ANY ($1)`, skus, n)
	}
}

func (s *shop) order(version int64, skus, ids []string, status string) {
	s.t.Helper()
	s.exec(`INSERT INTO shop.orders (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id, status)
		SELECT id, id, id, $1, sku, $5, 0, id, $4 FROM unnest($2::text[], $3::text[]) AS o (sku, id)`, s.activity, skus, ids, status, version)
}

// returned gives each scope a cancelled order whose unit is on sale again.
func (s *shop) returned(scopes []reservation.Scope) {
	s.t.Helper()
	var skus, ids []string
	for _, scope := range scopes {
		skus, ids = append(skus, scope.SKUID), append(ids, "returned-"+scope.SKUID)
	}
	s.order(scopes[0].Version, skus, ids, "CANCELLED")
}

// wantEach fails unless work takes fewer round trips than most for each of n things.
func (s *shop) wantEach(what string, n int, most float64, work func()) {
	s.t.Helper()
	before := s.trips.Load()
	work()
	each := float64(s.trips.Load()-before) / float64(n)
	if s.t.Logf("%s: %.2f round trips each", what, each); each >= most {
		s.t.Errorf("want under %g", most)
	}
}

// trips counts round trips, as a hook of Redis and a tracer of PostgreSQL.
type trips struct{ atomic.Int64 }

func (*trips) DialHook(next redis.DialHook) redis.DialHook { return next }

func (n *trips) ProcessHook(next redis.ProcessHook) redis.ProcessHook {
	return func(ctx context.Context, cmd redis.Cmder) error {
		n.Add(1)
		return next(ctx, cmd)
	}
}

func (n *trips) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(ctx context.Context, cmds []redis.Cmder) error {
		n.Add(1)
		return next(ctx, cmds)
	}
}

func (*trips) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	return ctx
}

func (*trips) TraceBatchStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceBatchStartData) context.Context {
	return ctx
}

func (n *trips) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData)   { n.Add(1) }
func (n *trips) TraceBatchEnd(context.Context, *pgx.Conn, pgx.TraceBatchEndData)   { n.Add(1) }
func (*trips) TraceBatchQuery(context.Context, *pgx.Conn, pgx.TraceBatchQueryData) {}

func (s *shop) services() *services.Services { return servicetest.New(s.t, s.redis, s.postgres) }
