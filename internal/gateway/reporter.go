package gateway

import (
	"cmp"
	"context"
	"maps"
	"net"
	"os"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/gatewayreport"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/reservation"
)

const (
	// lastReportTimeout bounds how long a Redis that hangs delays the shutdown.
	lastReportTimeout = 500 * time.Millisecond
	// deniedPause keeps an instance without the permission from flooding Redis's ACL log.
	deniedPause = time.Minute
)

// reporter tells the daemon how the instance is doing. Nothing that a buyer waits for depends on it.
type reporter struct {
	service  *Service
	keyspace reservation.Keyspace
	writer   *redisstore.ReportWriter
	report   gatewayreport.Report
	history  gatewayreport.History
	deniedAt time.Time
	failing  bool
}

func newReporter(s *Service, c config.Config, version string) *reporter {
	host, _ := os.Hostname()                  // the name is only shown
	_, port, _ := net.SplitHostPort(s.Addr()) // a listener's address has one
	keyspace := reservation.Keyspace(c.Redis.KeyPrefix)

	return &reporter{
		service: s, keyspace: keyspace, writer: redisstore.NewReportWriter(keyspace),
		report: gatewayreport.Report{
			Name: cmp.Or(host, "gateway") + ":" + port, Version: version, StartedAt: time.Now(),
			Keys: s.keys, Messages: gatewayreport.MessagesOf(c.RocketMQ), DottedIDs: true,
		},
	}
}

// run reports until ctx ends, and then says that the instance has stopped.
func (r *reporter) run(ctx context.Context) {
	ticker := time.NewTicker(gatewayreport.Interval)
	defer ticker.Stop()

	for ctx.Err() == nil {
		r.send(ctx, gatewayreport.Interval)

		select {
		case <-ticker.C:
		case <-ctx.Done():
		}
	}

	r.report.Stopped = true
	r.send(context.WithoutCancel(ctx), lastReportTimeout)
}

func (r *reporter) send(ctx context.Context, timeout time.Duration) {
	r.update(r.service.health())

	client := r.service.backend.redisClient()
	if client == nil || time.Since(r.deniedAt) < deniedPause {
		return
	}

	bound, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()

	err := r.writer.Write(bound, client, r.report)
	if ctx.Err() == nil && !r.report.Stopped {
		r.logOutcome(err)
	}
}

func (r *reporter) update(h health) {
	refused := gatewayreport.ByCode{gatewayreport.CodeConnectionLimit: h.refusedConnections}
	maps.Copy(refused, h.refusedCalls)
	totals := gatewayreport.Counts{Purchases: h.purchases, Lookups: h.lookups, Pages: h.pages, Refused: refused, RefusedPages: h.refusedPages}

	r.history.Update(&r.report, time.Now(), totals)
	r.report.Redis = gatewayreport.Store{State: string(h.redis.state), Error: h.redis.cause}
	r.report.Postgres = gatewayreport.Store{State: string(h.postgres.state), Error: h.postgres.cause}
	r.report.Broker = gatewayreport.Store{State: string(h.broker.state), Error: h.broker.cause}
	r.report.CertificateExpiry = h.certificateExpiry

	if database := r.service.backend.database.Load(); database != nil {
		r.report.Database = *database
	}
}

// logOutcome logs a missing permission once, and without a warning, because the permission is optional.
func (r *reporter) logOutcome(err error) {
	log := r.service.log
	key := redisstore.GatewayReportsKey(r.keyspace)

	switch {
	case redis.HasErrorPrefix(err, "NOPERM"):
		if r.deniedAt.IsZero() {
			log.Info("this instance may not report its health to the daemon, which does not affect buyers. To allow it, extend the ACL of its Redis user",
				"grant", "~"+key, "error", causeOf(err))
		}

		r.deniedAt = time.Now()
	case err != nil && !r.failing:
		log.Warn("this instance cannot report its health to the daemon, and keeps trying: check Redis", "reports", key, "error", causeOf(err))
	case err == nil && r.failing:
		log.Info("this instance now reports its health to the daemon")
	}

	r.failing = err != nil
}
