package telemetry

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"

	"go.opentelemetry.io/otel"
)

func TestTracesArePostedWhereCollectorsListen(t *testing.T) {
	for path, want := range map[string]string{"": "/v1/traces", "/": "/", "/v1/traces": "/v1/traces", "/otlp/in": "/otlp/in"} {
		var got atomic.Value
		collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { got.Store(r.URL.Path) }))
		t.Cleanup(collector.Close)
		stop, err := StartTracing(t.Context(), Tracing{Endpoint: collector.URL + path, Sample: 1, Timeout: time.Minute})
		if err != nil {
			t.Fatal(err)
		}
		_, span := otel.Tracer("test").Start(t.Context(), "run")
		span.End()
		if err := stop(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got.Load() != want {
			t.Errorf("endpoint with path %q: posted to %v, want %s", path, got.Load(), want)
		}
	}
}
