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
	"github.com/seckill/reconciler/internal/gatewayreport"
	"github.com/seckill/reconciler/internal/telemetry"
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
	users    telemetry.UserHasher // for the log

	encryption *tls.Config // nil without TLS
	keys       gatewayreport.Keys

	api, monitor *server // monitor is nil without gateway.metrics_listen
	failed       chan error
	stopping     atomic.Bool
}

// server is an HTTP server that listens.
type server struct {
	*http.Server
	listener net.Listener
}

// Start listens and serves in the background, whether or not the stores answer. End it with [Service.Stop].
func Start(ctx context.Context, c config.Config, version string, logger *slog.Logger) (*Service, error) {
	s := &Service{settings: c.Gateway, log: newThrottledLog(logger), metrics: newMetrics(version), failed: make(chan error, 2)}
	s.users = userHasher(c)

	if err := s.Reload(c); err != nil {
		return nil, err
	}

	var err error
	s.encryption, err = admin.ServerTLS("gateway", c.Gateway.TLSCertFile, c.Gateway.TLSKeyFile)
	if err != nil {
		return nil, err
	}

	if err := s.announceSettings(c); err != nil {
		return nil, err
	}

	limit, err := newConnectionLimit(c, s.log)
	if err != nil {
		return nil, err
	}

	s.backend, err = openBackend(ctx, c, limit, s.metrics, s.log)
	if err != nil {
		return nil, err
	}

	if err := s.listen(ctx, limit); err != nil {
		return nil, errors.Join(err, s.backend.close(ctx))
	}

	s.backend.inBackground(newReporter(s, c, version).run)

	go s.serve(s.api)
	if s.monitor != nil {
		go s.serve(s.monitor)
	}
	return s, nil
}

// announceSettings warns about likely mistakes, and exports what must be the same on all instances.
func (s *Service) announceSettings(c config.Config) (err error) {
	s.keys, err = gatewayreport.KeysOf(c.Gateway)
	if err != nil {
		return err
	}

	s.metrics.info("config_info", "Always 1; the labels are fingerprints of the settings that all instances must share.", map[string]string{
		"key": s.keys.Base, "all_keys": s.keys.Fingerprint(), "messages": gatewayreport.MessagesOf(c.RocketMQ).Fingerprint(),
	})
	warnAboutKeys(c.Gateway, s.log)
	s.announceCertificate()

	return nil
}

func (s *Service) listen(ctx context.Context, limit *connectionLimit) error {
	if err := s.listenForCalls(ctx, limit); err != nil {
		return fmt.Errorf("gateway.listen: %w", err)
	}

	if s.settings.MetricsListen == "" {
		return nil
	}

	if err := s.listenForMonitors(ctx); err != nil {
		return errors.Join(fmt.Errorf("gateway.metrics_listen: %w", err), s.api.listener.Close())
	}

	return nil
}

func (s *Service) listenForCalls(ctx context.Context, limit *connectionLimit) (err error) {
	s.api, err = s.newServer(ctx, s.settings.Listen, http.HandlerFunc(s.serveAPI))
	if err != nil {
		return err
	}

	limited := &listener{Listener: s.api.listener, limit: limit.current, headroom: newHeadroom(), metrics: s.metrics, log: s.log}
	s.metrics.gauge("http_connections", "Open connections to the API.", limited.connections)

	s.api.listener = limited
	s.api.ConnContext = withConnection
	s.api.ConnState = followConnection
	s.api.DisableGeneralOptionsHandler = true // It would let a caller without a token keep its connection.

	if s.encryption != nil { // It offers no HTTP/2, so the limit on connections also bounds the requests.
		s.api.listener = tls.NewListener(limited, s.encryption)
	}

	return nil
}

func (s *Service) listenForMonitors(ctx context.Context) (err error) {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", s.metrics.handler())
	for _, path := range []string{pathHealth, pathReady} {
		mux.HandleFunc("GET "+path, s.serveProbe)
		mux.HandleFunc("OPTIONS "+path, s.serveProbe)
	}

	s.monitor, err = s.newServer(ctx, s.settings.MetricsListen, mux)
	if err != nil {
		return err
	}

	s.monitor.SetKeepAlivesEnabled(false) // Idle connections would use up the files that are spared for probes.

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

// RecordReload exports the result of a reload, which can fail before its settings reach [Service.Reload].
func (s *Service) RecordReload(err error) {
	if err != nil {
		s.metrics.reloadRefused.Set(1)
	} else {
		s.metrics.reloadRefused.Set(0)
	}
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
