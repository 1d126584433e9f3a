package gateway

import (
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/lua"
)

const metricPrefix = "seckill_gateway_"

// route is a value of the label of that name.
type route int

const (
	routeReserve route = iota
	routeLookup
	routeAvailability
	routeOther
)

var routeNames = [...]string{routeReserve: "reserve", routeLookup: "lookup", routeAvailability: "availability", routeOther: "other"}

// The outcomes of a message. The daemon sends all but the stored ones.
const (
	outcomeStored  = "stored"
	outcomeUnknown = "unknown" // the broker may have it
	outcomeFailed  = "failed"  // no broker has it
	outcomeLate    = "late"    // its send could not start in time
	outcomeDropped = "dropped" // the queue overflowed, or was closed
)

// The reasons why a call reaches no handler.
const (
	reasonHandshake    = "tls_handshake"
	reasonUnreadable   = "unreadable_request"
	reasonUnknownRoute = "unknown_route"
)

// kindTTLTooLong is the one cause of SYSTEM_BUSY that is no [client.BusyError].
const kindTTLTooLong = "ttl_too_long"

// metrics are the service's own. Package client counts the answers by their code.
type metrics struct {
	registry *prometheus.Registry
	calls    *callCounter

	responses          *prometheus.CounterVec
	answered           [len(routeNames)]prometheus.Counter // the responses with status 200
	duration           [len(routeNames)]prometheus.Observer
	buyCalls           [len(stepNames)]prometheus.Counter
	busy               *prometheus.CounterVec
	refusedConnections prometheus.Counter
	messages           *prometheus.CounterVec
	sendDuration       prometheus.Histogram
	markErrors         prometheus.Counter
	unhandled          *prometheus.CounterVec
	storeUp            *prometheus.GaugeVec
	reloadRefused      prometheus.Gauge
}

func newMetrics(version string) *metrics {
	registry := prometheus.NewRegistry()
	registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	create := promauto.With(registry)
	counter := func(name, help string) prometheus.CounterOpts {
		return prometheus.CounterOpts{Name: metricPrefix + name, Help: help}
	}
	histogram := func(name, help string) prometheus.HistogramOpts {
		return prometheus.HistogramOpts{Name: metricPrefix + name, Help: help, Buckets: []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10}}
	}
	gauge := func(name, help string) prometheus.GaugeOpts {
		return prometheus.GaugeOpts{Name: metricPrefix + name, Help: help}
	}

	m := &metrics{
		calls:              newCallCounter(),
		registry:           registry,
		responses:          create.NewCounterVec(counter("http_responses_total", "Responses of the API."), []string{"route", "status"}),
		busy:               create.NewCounterVec(counter("http_busy_total", "SYSTEM_BUSY answers, by cause."), []string{"kind"}),
		refusedConnections: create.NewCounter(counter("http_connections_refused_total", "Connections closed because of gateway.max_connections.")),
		messages:           create.NewCounterVec(counter("messages_total", "Order messages, by outcome. The daemon sends all but the stored ones."), []string{"outcome"}),
		sendDuration:       create.NewHistogram(histogram("send_duration_seconds", "Time of a send that a broker acknowledged.")),
		markErrors:         create.NewCounter(counter("mark_errors_total", "Batches of send outcomes that Redis has not fully recorded.")),
		unhandled:          create.NewCounterVec(counter("http_unhandled_total", "Calls that reached no handler, by reason."), []string{"reason"}),
		storeUp:            create.NewGaugeVec(gauge("dependency_up", "Whether the store passed this instance's last check."), []string{"dependency"}),
		reloadRefused:      create.NewGauge(gauge("reload_refused", "Whether the last reload was refused.")),
	}
	m.info("build_info", "Always 1; the label is the version.", prometheus.Labels{"version": version})
	duration := create.NewHistogramVec(histogram("http_duration_seconds", "Time from a request's headers to its answer."), []string{"route"})
	buyCalls := create.NewCounterVec(counter("buy_calls_total", "Well-formed calls of /v1/buy, by the step that their resume names."), []string{"step"})

	// increase() misses a series that first appears during a short sale.
	for route, name := range routeNames {
		m.answered[route], m.duration[route] = m.responses.WithLabelValues(name, "200"), duration.WithLabelValues(name)
		for status := range errorCodes {
			m.responses.WithLabelValues(name, strconv.Itoa(status))
		}
	}
	for step, name := range stepNames {
		m.buyCalls[step] = buyCalls.WithLabelValues(name)
	}
	for _, reason := range []string{reasonHandshake, reasonUnreadable, reasonUnknownRoute} {
		m.unhandled.WithLabelValues(reason)
	}
	for _, kind := range []string{client.KindOverloaded, client.KindScopeUnknown, client.KindConfigMissing, lua.KindName(lua.ErrUnreachable), kindTTLTooLong} {
		m.busy.WithLabelValues(kind)
	}
	for _, outcome := range []string{outcomeStored, outcomeUnknown, outcomeFailed, outcomeLate, outcomeDropped} {
		m.messages.WithLabelValues(outcome)
	}
	return m
}

// info exports a constant 1, whose labels carry the information.
func (m *metrics) info(name, help string, labels prometheus.Labels) {
	promauto.With(m.registry).NewGauge(prometheus.GaugeOpts{Name: metricPrefix + name, Help: help, ConstLabels: labels}).Set(1)
}

func (m *metrics) gauge(name, help string, read func() int) {
	promauto.With(m.registry).NewGaugeFunc(prometheus.GaugeOpts{Name: metricPrefix + name, Help: help}, func() float64 { return float64(read()) })
}

func (m *metrics) responded(r route, status int, code string, took time.Duration) {
	m.calls.responded(r, status, code)
	m.duration[r].Observe(took.Seconds())
	if status == http.StatusOK {
		m.answered[r].Inc()
		return
	}
	m.responses.WithLabelValues(routeNames[r], strconv.Itoa(status)).Inc()
}

func (m *metrics) unhandledCall(reason string) {
	m.calls.refusedCall(strings.ToUpper(reason))
	m.unhandled.WithLabelValues(reason).Inc()
}

func (m *metrics) refusedConnection() {
	m.calls.refusedConnection()
	m.refusedConnections.Inc()
}

func (m *metrics) handler() http.Handler {
	return promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{})
}
