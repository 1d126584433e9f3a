package schedule

import (
	"errors"
	"log/slog"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/trace"
)

// notRun stands for a run that was skipped.
const notRun Outcome = "not_run"

// repeatInterval is how often a lasting problem is logged again.
const repeatInterval = 10 * time.Minute

// failed counts a failure and returns its log level. Repeats are logged at level debug.
func (s *Scheduler) failed(e *entry, trouble Outcome, loud slog.Level) slog.Level {
	s.mu.Lock()
	defer s.mu.Unlock()
	e.failures++
	if e.trouble == trouble && time.Since(e.told) < repeatInterval {
		return slog.LevelDebug
	}
	e.trouble, e.told = trouble, time.Now()
	return loud
}

// recovered resets the count of consecutive failures and returns it.
func (s *Scheduler) recovered(e *entry) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := e.failures
	e.trouble, e.failures = "", 0
	return n
}

func (s *Scheduler) logRun(log *slog.Logger, e *entry, run Run) {
	if run.Err == nil {
		if n := s.recovered(e); n > 0 {
			log.Info("job succeeds again", "failures", n)
		}
		s.logSkipped(log, e, run)
	}
	attrs := []any{"latency_ms", run.Finished.Sub(run.Started).Milliseconds(), "items", run.Items}
	if run.TraceID != "" {
		attrs = append(attrs, "trace_id", run.TraceID)
	}
	switch {
	case run.Outcome == Cancelled:
		log.Info("job cancelled", attrs...)
	case run.Err != nil:
		attrs = append(attrs, "outcome", string(run.Outcome), "error", run.Err)
		if p, ok := errors.AsType[*panicError](run.Err); ok {
			attrs = append(attrs, "stack", string(p.stack))
		}
		log.Log(s.base, s.failed(e, run.Outcome, slog.LevelError), "job failed", attrs...)
	case run.Changed:
		log.Info("job done", attrs...)
	default:
		log.Debug("job done", attrs...)
	}
}

// logSkipped logs the number of skipped scopes when it changes, and now and then while it is above 0.
func (s *Scheduler) logSkipped(log *slog.Logger, e *entry, run Run) {
	n := run.Items[ItemSkippedScopes]
	s.mu.Lock()
	tell := n != e.skipped || n > 0 && time.Since(e.skippedTold) >= repeatInterval
	if tell {
		e.skipped, e.skippedTold = n, time.Now()
	}
	s.mu.Unlock()
	switch {
	case !tell:
	case n > 0:
		log.Warn("job skips scopes that need a person; it works on the others", "count", n, "error", run.Skipped)
	default:
		log.Info("job skips no scope any more")
	}
}

// tracerName is this package as traces name it.
const tracerName = "github.com/seckill/reconciler/internal/schedule"

// traceID is the id of a span's trace, empty unless it is recorded.
func traceID(span trace.Span) string {
	if !span.IsRecording() {
		return ""
	}
	return span.SpanContext().TraceID().String()
}

// endSpan writes what a run did into its span.
func endSpan(span trace.Span, run Run) {
	if span.IsRecording() {
		span.SetAttributes(attribute.String("job.outcome", string(run.Outcome)), attribute.Bool("job.manual", run.Manual))
		for result, n := range run.Items {
			span.SetAttributes(attribute.Int("job.items."+result, n))
		}
		if run.Err != nil {
			span.SetStatus(codes.Error, string(run.Outcome)) // its text may name a user's key
		}
	}
	span.End()
}
