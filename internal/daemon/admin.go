package daemon

import (
	"context"
	"crypto/tls"
	"fmt"
	"sync/atomic"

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

// serverTLS is the admin server's certificate; nil without one. Its files are read for each connection, so
// that a renewal needs no restart. While they do not fit together, the last good pair serves.
func serverTLS(c config.Admin) (*tls.Config, error) {
	if c.TLSCertFile == "" {
		return nil, nil
	}
	pair, err := tls.LoadX509KeyPair(c.TLSCertFile, c.TLSKeyFile)
	if err != nil {
		return nil, fmt.Errorf("admin.tls_cert_file and admin.tls_key_file: %w", err)
	}
	var last atomic.Pointer[tls.Certificate]
	last.Store(&pair)
	return &tls.Config{MinVersion: tls.VersionTLS12, GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
		if renewed, err := tls.LoadX509KeyPair(c.TLSCertFile, c.TLSKeyFile); err == nil {
			last.Store(&renewed)
		}
		return last.Load(), nil
	}}, nil
}
