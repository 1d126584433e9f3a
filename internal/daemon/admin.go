package daemon

import (
	"context"
	"fmt"

	"github.com/seckill/reconciler/internal/admin"
)

// adminServer serves health, readiness, metrics and the added pages.
func (d *Daemon) adminServer(state *leaseState) (*admin.Server, error) {
	c := d.cfg.Admin
	encryption, err := admin.ServerTLS("admin", c.TLSCertFile, c.TLSKeyFile)
	if err != nil {
		return nil, err
	}
	public, err := c.Public()
	if err != nil {
		return nil, fmt.Errorf("admin.public_url: %w", err)
	}
	server := admin.New(admin.Options{
		TLS: encryption, Listen: c.Listen, AllowRemote: c.AllowRemote, AllowedHosts: c.AllowedHosts, CheckTimeout: c.CheckTimeout,
		Lease: state.get, Mode: func(ctx context.Context) string { return d.Mode(ctx).Mode() }, Metrics: d.metrics.Handler(), Logger: d.log,
		Stalled: d.Stalled, Public: admin.PublicAt(public),
		Checks: []admin.Check{
			{Name: "redis", Run: d.PingRedis},
			{Name: "postgres", Run: d.Postgres.Ping},
			{Name: "rocketmq", Run: d.PingRocketMQ},
		},
	})
	if d.pages != nil {
		if err := d.pages(d, server); err != nil {
			return nil, err
		}
	}
	return server, nil
}
