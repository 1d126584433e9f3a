//go:build integration

package scale_test

import (
	"context"
	"log/slog"
	"testing"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/consumerwatch"
	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/devstack/saletest"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/taskkind"
	"github.com/seckill/reconciler/internal/telemetry"
	"github.com/seckill/reconciler/reservation"
)

func TestAHealthyCampaignsRejectionsShareTheirQueries(t *testing.T) {
	const skus = 200

	s := newShop(t)
	scopes := s.create(skus, 1)
	s.exec(`UPDATE seckill.scope SET starts_at = now() - interval '1 hour'`)

	// Each SKU has rejected 100 buyers in the last 100 seconds, and then sold a unit. Only the newest is read in Redis.
	s.reserve(scopes, "bot", 1, reservation.StatusEnqueued)
	s.exec(`INSERT INTO seckill.reservation_claim (reservation_id, outcome, activity_id, sku_id, claimed_at)
		SELECT format('bot-%s-%s', sku_id, n), 'REJECTED', activity_id, sku_id, now() - n * interval '1 second'
		FROM seckill.scope, generate_series(0, 99) AS n`)
	s.reserve(scopes, "buyer", 6, reservation.StatusEnqueued, reservation.StatusOrderCreated)

	stack := stacktest.Shared(t)
	c := config.Default()
	c.Redis.Addrs = []string{stack.Redis().Addr()}
	c.Postgres.URL = s.url
	c.RocketMQ.NameServers = []string{stack.NameServer().Addr()}
	c.RocketMQ.Topic, c.RocketMQ.ConsumerGroup = stacktest.Topic(t, stack, 1)
	saletest.Patient(&c)

	d, err := daemon.Open(t.Context(), daemon.Options{Config: c, Logger: slog.New(slog.DiscardHandler), Metrics: telemetry.NewMetrics("test")})
	s.must(err)
	t.Cleanup(func() { d.Close(context.WithoutCancel(t.Context())) })

	registry, _ := d.ForWorkers()
	detector := consumerwatch.Detector{Redis: s.redis, Postgres: s.postgres, Scopes: registry}
	s.wantEach("review of rejections", skus, 0.15, func() { s.must(detector.ReviewAllRejected(t.Context())) })

	tasks, err := s.postgres.Tasks.List(t.Context(), pgstore.TaskFilter{Kinds: []string{taskkind.TaskAllRejected}})
	if err != nil || len(tasks) > 0 {
		t.Errorf("tasks %+v, %v", tasks, err)
	}
}
