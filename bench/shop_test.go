package bench

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/telemetry"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// A shop is an installation with a Redis and a PostgreSQL of its own.
type shop struct {
	t       *testing.T
	ctx     context.Context
	stack   *devstack.Stack
	config  config.Config // the defaults, in mode act and without max_release
	redis   redis.UniversalClient
	scripts *lua.Runner
	db      *pgxpool.Pool // as the superuser
	buyers  *atomic.Int64
	cores   cores
	starved bool // its daemon was kept so short of CPU time that it may rightly report an incomplete walk
}

func newShop(t *testing.T, postgresSettings ...string) *shop {
	t.Helper()

	postgresSettings = append(postgresSettings, "fsync=on", "full_page_writes=on")
	stack := stacktest.PartlyOwn(t, devstack.Options{Redis: true, Postgres: true, PostgresSettings: postgresSettings})
	nameServices.Do(func() {
		services = fmt.Sprintf("Redis %s, PostgreSQL %s, RocketMQ %s", stack.Redis().Version(), stack.Postgres().Version(), stack.NameServer().Version())
	})

	base := saletest.NewShop(t, stack, "seckill_daemon")
	base.CreateTopic(4)
	base.Config.Fencer.MaxRelease.Percent = 100

	s := &shop{t: t, ctx: t.Context(), stack: stack, config: base.Config, buyers: new(atomic.Int64), cores: sharedCores}
	s.db = saletest.Pool(t, base.URL+"&enable_seqscan=off&jit=off") // as in the daemon's sessions
	s.useRedis(stack.Redis().Addr())
	check(compensateScript.Load(s.ctx, s.redis).Err())
	check(transitionScript.Load(s.ctx, s.redis).Err())

	return s
}

func (s *shop) useRedis(addrs ...string) {
	client := redis.NewUniversalClient(lua.ClientOptions(&redis.UniversalOptions{Addrs: addrs, ReadTimeout: stacktest.Patience}))
	s.t.Cleanup(func() { client.Close() })
	s.config.Redis.Addrs, s.redis, s.scripts = addrs, client, saletest.Scripts(s.t, client)
}

// sale opens a new activity and returns its bucket 0.
func (s *shop) sale(buckets, unitsEach int) reservation.Scope {
	scope := stacktest.Scope(s.t)
	saletest.Open(s.t, s.db.Config().ConnString(), s.db, s.scripts, scope, slices.Repeat([]int64{int64(unitsEach)}, buckets)...)
	return scope
}

func (s *shop) thousandScopes() {
	for range 50 {
		s.sale(20, 100)
	}
}

func (s *shop) newBuyer() string { return fmt.Sprint("buyer", s.buyers.Add(1)) }

// request is the purchase of a new buyer.
func (s *shop) request(scope reservation.Scope, ttl time.Duration) lua.ReserveArgs {
	return requestOf(s.newBuyer(), scope, ttl)
}

// requestOf uses the user id as the request id too.
func requestOf(user string, scope reservation.Scope, ttl time.Duration) lua.ReserveArgs {
	return saletest.NewPurchase(scope, user, user).Args(ttl)
}

// reserve makes n reservations and takes each through the statuses.
func (s *shop) reserve(scope reservation.Scope, n int, ttl time.Duration, path ...reservation.Status) (ids, users []string) {
	for len(ids) < n {
		batch := s.scripts.Batch()
		for range min(1000, n-len(ids)) {
			r := s.request(scope, ttl)
			ids, users = append(ids, r.ReservationID), append(users, r.UserID)
			batch.Reserve(scope, r)
			for _, status := range path {
				step := lua.TransitionArgs{ReservationID: r.ReservationID, Target: status}
				if status == reservation.StatusOrderCreated {
					step.OrderID = "o-" + r.ReservationID
				}
				batch.Transition(scope, step)
			}
		}
		check(batch.Run(s.ctx))
	}
	return ids, users
}

// order creates the reservations' orders, in PostgreSQL only. A consumer may have been faster, if the daemon sent a message.
func (s *shop) order(scope reservation.Scope, ids, users []string) {
	created := must(s.db.Exec(s.ctx, `
		INSERT INTO shop.orders (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id)
		SELECT 'o-' || id, id, buyer, $3, $4, $5, $6, buyer FROM unnest($1::text[], $2::text[]) AS t (id, buyer) ON CONFLICT DO NOTHING`,
		ids, users, scope.ActivityID, scope.SKUID, scope.Version, scope.Bucket))
	must(s.db.Exec(s.ctx, `UPDATE shop.stock SET sold = sold + $1 WHERE (activity_id, sku_id) = ($2, $3)`, created.RowsAffected(), scope.ActivityID, scope.SKUID))
}

// wantStatus ends the test unless all the reservations have the status: undone work must not count as fast.
func (s *shop) wantStatus(scope reservation.Scope, ids []string, want reservation.Status) {
	s.t.Helper()
	pipe := s.redis.Pipeline()
	for _, id := range ids {
		pipe.HGet(s.ctx, reservation.DefaultKeyspace.Reservation(scope, id), "status")
	}
	for i, cmd := range must(pipe.Exec(s.ctx)) {
		if got := cmd.(*redis.StringCmd).Val(); got != string(want) {
			s.t.Fatalf("reservation %d of %d is %s, want %s", i, len(ids), got, want)
		}
	}
}

// daemon opens a daemon in this process. It writes its log to a file, at the default level.
func (s *shop) daemon() *daemon.Daemon {
	log := must(telemetry.NewLogger(s.logFile(), s.config.Log.Format, slog.LevelInfo))
	d := must(daemon.Open(s.ctx, daemon.Options{Config: s.config, Logger: log, Metrics: telemetry.NewMetrics("bench")}))
	s.t.Cleanup(func() { d.Close(context.WithoutCancel(s.ctx)) })
	return d
}

func (s *shop) logFile() *os.File {
	file := must(os.Create(filepath.Join(s.t.TempDir(), "daemon.log")))
	s.t.Cleanup(func() { file.Close() })
	return file
}

// perSecond is the rate at which work handles its n items.
func perSecond(n int, work func()) float64 {
	runtime.GC() // the garbage of the preparation is not the work's
	began := time.Now()
	work()
	return float64(n) / time.Since(began).Seconds()
}
