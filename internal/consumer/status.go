package consumer

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"
	"github.com/tidwall/gjson"
	"golang.org/x/time/rate"
)

const (
	outcomeRetry = "retry"
	// reminderInterval is how often a lasting problem is logged.
	reminderInterval = 30 * time.Second
)

// status tells operators how the consumer is doing, through the log, probes and metrics.
type status struct {
	ready    atomic.Bool
	loggedAt time.Time // of the current problem
	retryLog rate.Sometimes

	registry   *prometheus.Registry
	readyGauge prometheus.Gauge
	messages   *prometheus.CounterVec
	errors     *prometheus.CounterVec
}

func newStatus() *status {
	s := &status{
		retryLog: rate.Sometimes{First: 100, Interval: time.Second},
		registry: prometheus.NewRegistry(),
		readyGauge: prometheus.NewGauge(prometheus.GaugeOpts{
			Name: "seckill_consume_ready", Help: "1 while the consumer can pull messages and place orders.",
		}),
		messages: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "seckill_consume_messages_total", Help: "Deliveries by the outcome of seckill.place_order, or retry.",
		}, []string{"outcome"}),
		errors: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "seckill_consume_errors_total", Help: "Failed calls of seckill.place_order, by SQLSTATE.",
		}, []string{"sqlstate"}),
	}

	for _, outcome := range []string{"ordered", "duplicate", "refused", "too_late", outcomeRetry} {
		s.messages.WithLabelValues(outcome)
	}

	s.errors.WithLabelValues(noState)
	s.registry.MustRegister(s.readyGauge, s.messages, s.errors, collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))

	return s
}

// serve answers until the process exits. Once ctx has ended, the consumer is not ready.
func (s *status) serve(ctx context.Context, addr string) error {
	if addr == "" {
		return nil
	}

	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", addr)
	if err != nil {
		return fmt.Errorf("consumer.metrics_listen: give each instance a free address: %w", err)
	}

	routes := http.NewServeMux()
	routes.Handle("GET /metrics", promhttp.HandlerFor(s.registry, promhttp.HandlerOpts{}))
	routes.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ok") })
	routes.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		if !s.ready.Load() || ctx.Err() != nil {
			http.Error(w, "not ready: the log says why", http.StatusServiceUnavailable)
			return
		}

		fmt.Fprintln(w, "ok")
	})

	server := &http.Server{Handler: routes, ReadTimeout: time.Minute, WriteTimeout: time.Minute}

	go func() {
		err := server.Serve(listener)
		slog.Error("metrics and health checks have stopped. Restart the consumer", "error", err)
	}()

	slog.Info("consumer is listening", "metrics_address", listener.Addr().String())

	return nil
}

// report takes the result of a round of checks. Calls must not overlap.
func (s *status) report(problem error) {
	if problem == nil {
		s.readyGauge.Set(1)
		s.loggedAt = time.Time{}

		if s.ready.CompareAndSwap(false, true) {
			slog.Info("consumer is ready")
		}

		return
	}

	s.readyGauge.Set(0)
	s.ready.Store(false)

	if time.Since(s.loggedAt) > reminderInterval {
		s.loggedAt = time.Now()
		slog.Error("consumer is not ready, so buyers may wait for their orders. It keeps trying", "error", problem)
	}
}

func (s *status) countOutcome(outcome string) { s.messages.WithLabelValues(outcome).Inc() }

func (s *status) countError(err error) { s.errors.WithLabelValues(serverError(err).Code).Inc() }

// adviceByState explains the usual mistakes.
var adviceByState = map[string]string{
	noState: "The call took over " + placeTimeout.String() + ", or lost its connection. Look for a transaction that locks your order or stock table.",
	"SK101": "Your function must store the message's reservation_id with the order, or call seckill.refuse. If it does, run `reconciler doctor`.",
	"SK102": "The message has no top-level reservation_id. Add it in the gateway, or set rocketmq.tag to exclude other messages.",
	"SK103": "Another consumer has committed this claim without an order. Run `reconciler reconcile --deep`, and decide its task.",
	"42501": "Grant the consumer's login the tables and sequences that your function uses. PostgreSQL's log names the missing one.",
	"P0002": "Your function found no row. Check that the SKU has its stock row.",
}

// reportRetry leaves out PostgreSQL's text, which can quote the user id.
func (s *status) reportRetry(body []byte, err error) {
	s.countOutcome(outcomeRetry)

	s.retryLog.Do(func() {
		cause := serverError(err)
		id := fmt.Sprintf("%.128s", gjson.GetBytes(body, "reservation_id").String())

		slog.Error("an order failed, so its buyer waits until RocketMQ retries it",
			"advice", cmp.Or(adviceByState[cause.Code], "PostgreSQL's log has the cause."),
			"reservation_id", id, "sqlstate", cause.Code, "table", cause.TableName, "constraint", cause.ConstraintName)
	})
}
