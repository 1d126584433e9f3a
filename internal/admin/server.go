// Package admin is the daemon's HTTP server. Health, readiness and metrics need no token; what [Auth] guards does.
//
// It listens on a loopback address by default and refuses unknown host names. A web page therefore cannot read it
// through a name that was rebound to 127.0.0.1.
package admin

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"
)

// Limits of the server: what one client may hold up or send.
const (
	readHeaderTimeout = 5 * time.Second
	readTimeout       = 15 * time.Second
	writeTimeout      = 60 * time.Second
	idleTimeout       = 60 * time.Second
	maxHeaderBytes    = 16 << 10
	maxBodyBytes      = 1 << 20
)

// Options is what a [Server] serves.
type Options struct {
	// Listen is host:port; port 0 takes a free one.
	Listen string
	// AllowRemote permits an address that other machines reach.
	AllowRemote bool
	// AllowedHosts are names in the Host header beside localhost and IP addresses.
	AllowedHosts []string
	// Public is where a proxy offers the server. Its host is allowed too.
	Public Public
	// CheckTimeout bounds one readiness check; 0 means 2 s.
	CheckTimeout time.Duration
	// Stalled says which jobs make no progress, for /healthz; nil: there are no jobs.
	Stalled func() error
	// Checks are the dependencies that /readyz asks.
	Checks []Check
	// Lease returns the state of the lease; nil: there is none.
	Lease func() Lease
	// Mode returns observe or act; nil leaves it out of /readyz.
	Mode func(ctx context.Context) string
	// Metrics serves /metrics.
	Metrics http.Handler
	// TLS encrypts all of it; nil: none.
	TLS *tls.Config
	// Logger gets what goes wrong with connections; nil: [slog.Default].
	Logger *slog.Logger
}

// Server serves until it is stopped. It is started and stopped once.
type Server struct {
	opts Options
	mux  *http.ServeMux
	http *http.Server
	done chan struct{} // closed when serving has ended

	mu       sync.Mutex
	listener net.Listener
	stopped  bool
}

// New returns a server that does not listen yet.
func New(opts Options) *Server {
	if opts.Logger == nil {
		opts.Logger = slog.Default()
	}
	if opts.CheckTimeout <= 0 {
		opts.CheckTimeout = 2 * time.Second
	}
	if opts.Public.given() {
		opts.AllowedHosts = append(slices.Clip(opts.AllowedHosts), opts.Public.host)
	}
	s := &Server{opts: opts, mux: http.NewServeMux(), done: make(chan struct{})}
	s.mux.HandleFunc("GET /healthz", s.health)
	s.mux.HandleFunc("GET /servingz", serving)
	s.mux.Handle("GET /readyz", &readinessHandler{opts: opts})
	if opts.Metrics != nil {
		s.mux.Handle("GET /metrics", opts.Metrics)
	}
	s.http = &http.Server{
		Handler:           s.guard(http.MaxBytesHandler(opts.Public.mount(s.mux), maxBodyBytes)),
		ReadHeaderTimeout: readHeaderTimeout,
		ReadTimeout:       readTimeout,
		WriteTimeout:      writeTimeout,
		IdleTimeout:       idleTimeout,
		MaxHeaderBytes:    maxHeaderBytes,
		ErrorLog:          slog.NewLogLogger(opts.Logger.Handler(), slog.LevelWarn),
	}
	return s
}

// health fails only for problems that a restart of the process fixes.
func (s *Server) health(w http.ResponseWriter, r *http.Request) {
	if s.opts.Stalled != nil {
		if err := s.opts.Stalled(); err != nil {
			http.Error(w, "jobs have stalled, so their work is not done: restart the daemon\n"+err.Error(), http.StatusServiceUnavailable)
			return
		}
	}
	serving(w, r)
}

// serving tells a load balancer that pages can be served. It asks no service: the console is needed most while one is down.
func serving(w http.ResponseWriter, _ *http.Request) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	_, _ = w.Write([]byte("ok\n")) // the client may be gone
}

// Handle adds a page, with a pattern of [http.ServeMux], before the start.
func (s *Server) Handle(pattern string, h http.Handler) { s.mux.Handle(pattern, h) }

// Start listens and serves in the background. Without AllowRemote it accepts only a loopback address.
func (s *Server) Start(ctx context.Context) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped || s.listener != nil {
		return errors.New("admin server: started twice or after its stop")
	}
	addr, err := net.ResolveTCPAddr("tcp", s.opts.Listen)
	if err != nil {
		return fmt.Errorf("admin server: listen on %q: %w", s.opts.Listen, err)
	}
	if !s.opts.AllowRemote && !addr.IP.IsLoopback() {
		return fmt.Errorf("admin server: %q can be reached from other machines: "+
			"use a loopback address, or set admin.allow_remote", s.opts.Listen)
	}
	var lc net.ListenConfig
	s.listener, err = lc.Listen(ctx, "tcp", addr.String())
	if err != nil {
		return fmt.Errorf("admin server: %w", err)
	}
	if s.opts.TLS != nil {
		s.listener = tls.NewListener(s.listener, s.opts.TLS)
	}
	go func(l net.Listener) {
		defer close(s.done)
		if err := s.http.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			s.opts.Logger.Error("admin server has ended", "error", err)
		}
	}(s.listener)
	return nil
}

// Addr is the address listened on, "" before the start.
func (s *Server) Addr() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.listener == nil {
		return ""
	}
	return s.listener.Addr().String()
}

// Stop waits for running requests until ctx ends, then cuts them off. It is safe to call at any time.
func (s *Server) Stop(ctx context.Context) error {
	s.mu.Lock()
	s.stopped = true
	started := s.listener != nil
	s.mu.Unlock()
	if !started {
		return nil
	}
	err := s.http.Shutdown(ctx)
	if err != nil {
		_ = s.http.Close() // the listener is closed already, and so are the connections then
		err = fmt.Errorf("stop the admin server: requests were cut off: %w", err)
	}
	<-s.done
	return err
}

// guard refuses unknown host names and sets the common headers.
func (s *Server) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Cache-Control", "no-store")
		if !s.isOwnName(r.Host) {
			http.Error(w, "this name is not served here: use localhost, an IP address, admin.public_url or a name of admin.allowed_hosts",
				http.StatusMisdirectedRequest)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// isOwnName accepts every IP address, because only names can be rebound.
func (s *Server) isOwnName(hostport string) bool {
	host := hostport
	if h, _, err := net.SplitHostPort(hostport); err == nil {
		host = h
	}
	host = strings.ToLower(strings.TrimSuffix(host, "."))
	if host == "localhost" {
		return true
	}
	if _, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil {
		return true
	}
	return slices.ContainsFunc(s.opts.AllowedHosts, func(own string) bool { return strings.EqualFold(own, host) })
}
