package daemon

import (
	"context"
	"crypto/tls"
	"fmt"

	"github.com/seckill/reconciler/internal/admin"
	"github.com/seckill/reconciler/internal/config"
)

// adminServer serves health, readiness, metrics and the added pages.
func (d *Daemon) adminServer(state *leaseState) (*admin.Server, error) {
	c := d.cfg.Admin
	encryption, err := serverTLS(c)
	if err != nil {
		return nil, err
	}
	server := admin.New(admin.Options{
		TLS: encryption, Listen: c.Listen, AllowRemote: c.AllowRemote, AllowedHosts: c.AllowedHosts, CheckTimeout: c.CheckTimeout,
		Lease: state.get, Mode: func(ctx context.Context) string { return d.Mode(ctx).Mode() }, Metrics: d.metrics.Handler(), Logger: d.log,
		Stalled: d.Stalled,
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

// serverTLS is the admin server's certificate; nil without one.
func serverTLS(c config.Admin) (*tls.Config, error) {
	if c.TLSCertFile == "" {
		return nil, nil
	}
	pair, err := tls.LoadX509KeyPair(c.TLSCertFile, c.TLSKeyFile)
	if err != nil {
		return nil, fmt.Errorf("admin.tls_cert_file and admin.tls_key_file: %w", err)
	}
	return &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{pair}}, nil
}
