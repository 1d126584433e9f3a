package gateway

import (
	"net/http"
	"strconv"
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

// kindTTLTooLong is the one cause of SYSTEM_BUSY that is no [client.BusyError].
const kindTTLTooLong = "ttl_too_long"

// metrics are the service's own. Package client counts the answers by their code.
type metrics struct {
	registry *prometheus.Registry

	responses          *prometheus.CounterVec
	answered           [len(routeNames)]prometheus.Counter // the responses with status 200
	duration           [len(routeNames)]prometheus.Observer
	busy               *prometheus.CounterVec
	refusedConnections prometheus.Counter
	messages           *prometheus.CounterVec
	sendDuration       prometheus.Histogram
	markErrors         prometheus.Counter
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
	m := &metrics{
		registry:           registry,
		responses:          create.NewCounterVec(counter("http_responses_total", "Responses of the API."), []string{"route", "status"}),
		busy:               create.NewCounterVec(counter("http_busy_total", "SYSTEM_BUSY answers, by cause."), []string{"kind"}),
		refusedConnections: create.NewCounter(counter("http_connections_refused_total", "Connections closed because of gateway.max_connections.")),
		messages:           create.NewCounterVec(counter("messages_total", "Order messages, by outcome. The daemon sends all but the stored ones."), []string{"outcome"}),
		sendDuration:       create.NewHistogram(histogram("send_duration_seconds", "Time of a send that a broker acknowledged.")),
		markErrors:         create.NewCounter(counter("mark_errors_total", "Batches of send outcomes that Redis has not fully recorded.")),
	}
	create.NewGauge(prometheus.GaugeOpts{
		Name: metricPrefix + "build_info", Help: "Always 1; the label is the version.", ConstLabels: prometheus.Labels{"version": version},
	}).Set(1)
	duration := create.NewHistogramVec(histogram("http_duration_seconds", "Time from a request's headers to its answer."), []string{"route"})

	// increase() misses a series that first appears during a short sale.
	for route, name := range routeNames {
		m.answered[route], m.duration[route] = m.responses.WithLabelValues(name, "200"), duration.WithLabelValues(name)
		m.responses.WithLabelValues(name, "400")
		m.responses.WithLabelValues(name, "401")
	}
	for _, kind := range []string{client.KindOverloaded, client.KindScopeUnknown, client.KindConfigMissing, lua.KindName(lua.ErrUnreachable), kindTTLTooLong} {
		m.busy.WithLabelValues(kind)
	}
	for _, outcome := range []string{outcomeStored, outcomeUnknown, outcomeFailed, outcomeLate, outcomeDropped} {
		m.messages.WithLabelValues(outcome)
	}
	return m
}

func (m *metrics) gauge(name, help string, read func() int) {
	promauto.With(m.registry).NewGaugeFunc(prometheus.GaugeOpts{Name: metricPrefix + name, Help: help}, func() float64 { return float64(read()) })
}

func (m *metrics) responded(r route, status int, took time.Duration) {
	m.duration[r].Observe(took.Seconds())
	if status == http.StatusOK {
		m.answered[r].Inc()
		return
	}
	m.responses.WithLabelValues(routeNames[r], strconv.Itoa(status)).Inc()
}

func (m *metrics) handler() http.Handler {
	return promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{})
}
