// Package gateway is the HTTP service through which a shop's backend buys and polls.
//
//	request ─▶ token ─▶ parse ─▶ client.Gateway ─▶ reply
//	                                  └─▶ send queue ─▶ RocketMQ ─▶ mark
//
// Every decision about a purchase is made by package client, and every message is built by the daemon's sender. The
// service keeps no state: the daemon finishes whatever it leaves undone.
package gateway

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/seckill/reconciler/internal/admin"
	"github.com/seckill/reconciler/internal/config"
)

// What one caller may send or hold up.
const (
	maxBodyBytes      = 16 << 10
	maxHeaderBytes    = 8 << 10
	readHeaderTimeout = 5 * time.Second
	readTimeout       = 10 * time.Second
	writeTimeout      = 30 * time.Second // in addition to gateway.queue_wait
	idleTimeout       = 2 * time.Minute  // above that of load balancers, which would otherwise reuse a closed connection
)

// Service is a running gateway service.
type Service struct {
	settings config.Gateway
	log      *throttledLog
	metrics  *metrics
	tokens   tokens
	backend  *backend
	headroom *headroom

	api, monitor *server // monitor is nil without gateway.metrics_listen
	failed       chan error
	connections  atomic.Int64
	stopping     atomic.Bool
}

// server is an HTTP server that listens.
type server struct {
	*http.Server
	listener net.Listener
}

// Start listens and serves in the background, whether or not the stores answer. End it with [Service.Stop].
func Start(ctx context.Context, c config.Config, version string, logger *slog.Logger) (*Service, error) {
	s := &Service{settings: c.Gateway, log: newThrottledLog(logger), metrics: newMetrics(version), headroom: newHeadroom(), failed: make(chan error, 2)}
	if err := s.Reload(c); err != nil {
		return nil, err
	}
	encryption, err := admin.ServerTLS("gateway", c.Gateway.TLSCertFile, c.Gateway.TLSKeyFile)
	if err != nil {
		return nil, err
	}
	if s.backend, err = openBackend(ctx, c, s.metrics, s.log); err != nil {
		return nil, err
	}
	if err := s.listen(ctx, encryption); err != nil {
		return nil, errors.Join(err, s.backend.close(ctx))
	}
	s.metrics.gauge("http_connections", "Open connections to the API.", func() int { return int(s.connections.Load()) })
	go s.serve(s.api)
	if s.monitor != nil {
		go s.serve(s.monitor)
	}
	return s, nil
}

func (s *Service) listen(ctx context.Context, encryption *tls.Config) (err error) {
	if s.api, err = s.newServer(ctx, s.settings.Listen, http.HandlerFunc(s.serveAPI)); err != nil {
		return fmt.Errorf("gateway.listen: %w", err)
	}
	s.api.ConnState = s.limitConnections
	if encryption != nil { // it offers no HTTP/2, so the limit on connections also bounds the requests
		s.api.listener = tls.NewListener(s.api.listener, encryption)
	}
	if s.settings.MetricsListen == "" {
		return nil
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+pathHealth, serveHealth)
	mux.HandleFunc("GET "+pathReady, s.serveReadiness)
	mux.Handle("GET /metrics", s.metrics.handler())
	if s.monitor, err = s.newServer(ctx, s.settings.MetricsListen, mux); err != nil {
		return errors.Join(fmt.Errorf("gateway.metrics_listen: %w", err), s.api.listener.Close())
	}
	return nil
}

func (s *Service) newServer(ctx context.Context, address string, handler http.Handler) (*server, error) {
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	return &server{listener: listener, Server: &http.Server{
		Handler:           handler,
		MaxHeaderBytes:    maxHeaderBytes,
		ReadHeaderTimeout: readHeaderTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      s.settings.QueueWait + writeTimeout,
		IdleTimeout:       idleTimeout,
		ErrorLog:          log.New(s.log, "", 0),
	}}, nil
}

func (s *Service) serve(server *server) {
	if err := server.Serve(server.listener); !errors.Is(err, http.ErrServerClosed) {
		s.failed <- fmt.Errorf("accept connections at %s: %w", server.listener.Addr(), err)
	}
}

// limitConnections closes a connection beyond the limit. Left in the kernel's backlog, its caller would only time out.
func (s *Service) limitConnections(conn net.Conn, state http.ConnState) {
	if state == http.StateClosed {
		s.headroom.fit(s.connections.Add(-1))
	}
	if state != http.StateNew {
		return
	}
	open := s.connections.Add(1)
	s.headroom.fit(open)
	if open > int64(s.settings.MaxConnections) {
		_ = conn.Close() // nothing was written
		s.metrics.refusedConnections.Inc()
		if s.log.due("connections") {
			go s.log.Warn("callers are turned away, because too many connections are open: add instances, or raise gateway.max_connections",
				"max_connections", s.settings.MaxConnections) // a slow log must not hold up the accept loop
		}
	}
}

// Addr is the address of the API.
func (s *Service) Addr() string { return s.api.listener.Addr().String() }

// MetricsAddr is the address of the metrics, or "" if they are not served.
func (s *Service) MetricsAddr() string {
	if s.monitor == nil {
		return ""
	}
	return s.monitor.listener.Addr().String()
}

// Failed delivers an error if the service can no longer accept connections.
func (s *Service) Failed() <-chan error { return s.failed }

// Reload applies the tokens of new settings, unless the service could not start with them.
func (s *Service) Reload(c config.Config) error {
	if err := c.ValidateGateway(); err != nil {
		return err
	}
	return s.tokens.set(c.Gateway.TokenSHA256)
}

// Stop reports not ready, serves on for gateway.shutdown_delay, and then finishes the requests and their sends.
// What is unfinished when ctx ends is cut off.
func (s *Service) Stop(ctx context.Context) error {
	s.stopping.Store(true)
	select {
	case <-time.After(s.settings.ShutdownDelay):
	case <-ctx.Done():
	}
	err := s.api.Shutdown(ctx)
	if err != nil {
		err = errors.Join(fmt.Errorf("requests were cut off, and their callers must repeat them: %w", err), s.api.Close())
	}
	err = errors.Join(err, s.backend.close(ctx))
	if s.monitor != nil {
		err = errors.Join(err, s.monitor.Close())
	}
	return err
}
