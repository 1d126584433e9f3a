package gateway

import (
	"context"
	"net/http"

	"go.opentelemetry.io/otel/propagation"
)

// tracedContext adds the span of a valid traceparent header to the request's context. Several such headers are invalid.
func tracedContext(r *http.Request) context.Context {
	if len(r.Header["Traceparent"]) != 1 {
		return r.Context()
	}

	return propagation.TraceContext{}.Extract(r.Context(), propagation.HeaderCarrier(r.Header))
}
