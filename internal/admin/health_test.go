package admin

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// A liveness probe restarts the process, which helps only against stalled jobs.
func TestHealthFailsOnlyForStalledJobs(t *testing.T) {
	moving := func() error { return nil }
	for name, tt := range map[string]struct {
		opts   Options
		status int
		says   string
	}{
		"stalled": {Options{Stalled: func() error { return errors.New("job fencer: not started") }}, 503, "job fencer: not started"},
		"standby": {Options{Stalled: moving, Lease: func() Lease { return Lease{State: LeaseWaiting} }}, 200, "ok"},
		"service away": {
			Options{Stalled: moving, Checks: []Check{{Name: "redis", Run: func(context.Context) error { return errors.New("refused") }}}}, 200, "ok",
		},
	} {
		if status, body, _ := get(t, serve(t, tt.opts), http.MethodGet, "/healthz", ""); status != tt.status || !strings.Contains(body, tt.says) {
			t.Errorf("%s: %d %q, want %d %q", name, status, body, tt.status, tt.says)
		}
	}
}

// A load balancer must keep the console while services are down and jobs stall.
func TestServingAsksNobody(t *testing.T) {
	s := New(Options{
		Stalled: func() error { return errors.New("stalled") },
		Checks:  []Check{{Name: "postgres", Run: func(context.Context) error { return errors.New("away") }}},
	})
	for path, want := range map[string]int{"/servingz": 200, "/readyz": 503, "/healthz": 503} {
		w := httptest.NewRecorder()
		s.http.Handler.ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost"+path, nil))
		if w.Code != want {
			t.Errorf("%s: %d, want %d", path, w.Code, want)
		}
	}
}
