package client

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// hottest is how many scopes the metrics by rank show.
const hottest = 5

// metrics have no ids as labels. Scopes appear by rank, and [Gateway.HotScopes] names them.
type metrics struct {
	duration     prometheus.Histogram
	codes        *prometheus.CounterVec
	failures     *prometheus.CounterVec
	timeouts     prometheus.Counter
	unknown      prometheus.Counter
	localRejects prometheus.Counter
	soldOut      prometheus.Counter
	falseSoldOut prometheus.Counter
	invalidation *prometheus.HistogramVec
	trips        *prometheus.CounterVec

	shed           *prometheus.CounterVec
	sharedRefusals prometheus.Counter

	answers, notFound  *prometheus.CounterVec
	purchases, lookups answerCounters
	notFoundReports    map[string]*notFoundReport // by reason
}

const namespace = "seckill"

func newMetrics() *metrics {
	counter := func(name, help string) prometheus.Counter {
		return prometheus.NewCounter(prometheus.CounterOpts{Namespace: namespace, Name: name, Help: help})
	}
	vec := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Namespace: namespace, Name: name, Help: help}, labels)
	}
	shed := vec("requests_shed_total", "Requests that the gateway answered with SYSTEM_BUSY without sending them.", "reason")
	for _, reason := range []string{shedQueueFull, shedQueueTimeout, shedSendBacklog, shedUnreachable, shedLookup} {
		shed.WithLabelValues(reason) // increase() misses a series that first appears during a short sale
	}
	answers := vec("answers_total", "Answers to purchases and lookups, by the code that the buyer hears.", "call", "code")
	notFound := vec("sale_not_found_total", "Purchases and lookups that were turned away because the gateway did not find their sale.", "reason")
	return &metrics{
		duration: prometheus.NewHistogram(prometheus.HistogramOpts{
			Namespace: namespace, Name: "reserve_lua_duration_seconds", Help: "Time of one attempt to run reserve.lua, as the gateway sees it.",
			Buckets: []float64{.00025, .0005, .001, .002, .003, .005, .008, .012, .02, .03, .04, .08, .2},
		}),
		codes:        vec("reserve_lua_rc_total", "Replies of reserve.lua by code.", "code", "replay"),
		failures:     vec("reserve_lua_error_total", "Attempts to run reserve.lua without a reply, by kind of failure.", "kind"),
		timeouts:     counter("redis_timeout_total", "Attempts to run reserve.lua that timed out."),
		unknown:      counter("redis_outcome_unknown_total", "Attempts to run reserve.lua whose outcome is unknown."),
		localRejects: counter("local_soldout_reject_total", "Requests that the gateway answered with a SOLD_OUT that Redis has not stored."),
		soldOut:      counter("redis_soldout_total", "Requests that Redis answered with SOLD_OUT."),
		falseSoldOut: counter("soldout_false_positive_total", "Times that the gateway still took a bucket for sold out when units were available again."),
		invalidation: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Namespace: namespace, Name: "soldout_invalidation_delay_seconds",
			Help:    "Age of the gateway's outdated note that a bucket is sold out, when a notice from the daemon or a new look at Redis ended it.",
			Buckets: []float64{.01, .05, .1, .2, .3, .4, .5, 1, 5, 30},
		}, []string{"by"}),
		trips: vec("sku_stopped_total", "Times that the gateway stopped selling a SKU, by kind of failure.", "kind"),

		shed:           shed,
		sharedRefusals: counter("shared_refusal_total", "Requests that shared another request's refusal while their bucket was not selling."),

		answers: answers, purchases: newAnswerCounters(answers, "reserve"), lookups: newAnswerCounters(answers, "lookup"),
		notFound: notFound, notFoundReports: newNotFoundReports(notFound),
	}
}

func (m *metrics) collectors() []prometheus.Collector {
	return []prometheus.Collector{
		m.duration, m.codes, m.failures, m.timeouts, m.unknown, m.localRejects, m.soldOut, m.falseSoldOut, m.invalidation, m.trips,
		m.shed, m.sharedRefusals, m.answers, m.notFound,
	}
}

func (m *metrics) replied(r lua.ReserveReply) {
	m.codes.WithLabelValues(r.Code.String(), strconv.FormatBool(r.Replay)).Inc()
	if r.Code == lua.ReserveSoldOut {
		m.soldOut.Inc()
	}
}

func gaugeDesc(name, help string, labels ...string) *prometheus.Desc {
	return prometheus.NewDesc(namespace+"_"+name, help, labels, nil)
}

var (
	descStopped   = gaugeDesc("sku_stopped", "SKUs that the gateway has stopped selling after a failure.")
	descMismatch  = gaugeDesc("catalog_mismatch", "SKUs whose version or bucket count in the gateway's catalog differs from Redis.", "kind")
	descPoolWait  = gaugeDesc("redis_pool_wait_seconds_total", "Time that commands waited for a connection of the gateway's pools, not counting those that timed out.")
	descPoolWaits = gaugeDesc("redis_pool_waits_total", "Commands that waited for a connection and got one.")
	descQPS       = gaugeDesc("bucket_qps", "Requests in the last full second of the busiest buckets.", "rank")
	descP99       = gaugeDesc("bucket_lua_p99_seconds", "Upper bound of the 99th percentile of the time that reserve.lua takes, in the busiest buckets.", "rank")
	descAvailable = gaugeDesc("bucket_available", "Units available in the busiest buckets, as the last reply said.", "rank")
	descSoldOut   = gaugeDesc("bucket_soldout_time_seconds", "From the first request to the sell-out of the busiest buckets.", "rank")
)

// Describe implements [prometheus.Collector].
func (g *Gateway) Describe(out chan<- *prometheus.Desc) {
	for _, c := range g.metrics.collectors() {
		c.Describe(out)
	}
	for _, d := range []*prometheus.Desc{descStopped, descMismatch, descPoolWait, descPoolWaits, descQPS, descP99, descAvailable, descSoldOut} {
		out <- d
	}
}

// Collect implements [prometheus.Collector].
func (g *Gateway) Collect(out chan<- prometheus.Metric) {
	for _, c := range g.metrics.collectors() {
		c.Collect(out)
	}
	gauge := func(d *prometheus.Desc, value float64, labels ...string) {
		out <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, value, labels...)
	}
	gauge(descStopped, float64(len(g.Stopped())))
	if catalog, ok := g.source.(ownCatalog); ok {
		for kind, skus := range catalog.mismatches() {
			gauge(descMismatch, float64(skus), kind)
		}
	}
	wait, waits := g.poolWait()
	out <- prometheus.MustNewConstMetric(descPoolWait, prometheus.CounterValue, wait.Seconds())
	out <- prometheus.MustNewConstMetric(descPoolWaits, prometheus.CounterValue, float64(waits))
	for i, s := range g.HotScopes(hottest) {
		rank := strconv.Itoa(i + 1)
		gauge(descQPS, s.PerSecond, rank)
		gauge(descP99, s.LuaP99.Seconds(), rank)
		if s.Available != lua.Missing {
			gauge(descAvailable, float64(s.Available), rank)
		}
		if s.SoldOutAfter > 0 {
			gauge(descSoldOut, s.SoldOutAfter.Seconds(), rank)
		}
	}
}

// poolWait is how long and how often commands waited for a connection.
func (g *Gateway) poolWait() (time.Duration, int64) {
	stats := g.redis.PoolStats()
	wait, waits := stats.WaitDurationNs, int64(stats.WaitCount)
	if p := stats.PipelineStats; p != nil {
		wait += p.WaitDurationNs
		waits += int64(p.WaitCount)
	}
	return time.Duration(wait), waits
}

// ScopeStats are the counters of one scope since the gateway first met it.
type ScopeStats struct {
	Scope          reservation.Scope
	Requests       int64   // local rejections included
	Accepted       int64   // replays not included
	SoldOut        int64   // by Redis
	LocalSoldOut   int64   // by the local hint
	Failures       int64   // without a result
	PerSecond      float64 // requests in the last full second
	LuaP99         time.Duration
	Available      int64         // as the last reply said, or [lua.Missing]
	SoldOutAfter   time.Duration // from the first request to the first sell-out; 0: not yet
	MarkerStanding bool
}

// latencyBounds are the upper bounds of a scope's latency classes.
var latencyBounds = [...]time.Duration{
	250 * time.Microsecond, 500 * time.Microsecond, time.Millisecond, 2 * time.Millisecond, 3 * time.Millisecond,
	5 * time.Millisecond, 8 * time.Millisecond, 12 * time.Millisecond, 20 * time.Millisecond, 30 * time.Millisecond,
	40 * time.Millisecond, 80 * time.Millisecond, 200 * time.Millisecond,
}

// scopeState is what a gateway keeps of one bucket.
type scopeState struct {
	scope reservation.Scope
	hint  hint
	queue queue
	marks markBatcher
	// unknown has the requests with an attempt of unknown outcome. It may still run, so only the script answers them.
	unknown idFilter

	requests, accepted, soldOut, local, failures atomic.Int64
	available                                    atomic.Int64
	firstNS, soldOutNS                           atomic.Int64 // since the gateway's start
	second, inSecond, lastSecond                 atomic.Int64
	latency                                      [len(latencyBounds) + 1]atomic.Int64
}

func newScopeState(s reservation.Scope) *scopeState {
	state := &scopeState{scope: s}
	state.queue.scope = state
	state.available.Store(lua.Missing)
	return state
}

// seen counts a request.
func (s *scopeState) seen(now time.Duration) {
	s.requests.Add(1)
	s.firstNS.CompareAndSwap(0, max(int64(now), 1))
	second, current := int64(now/time.Second), s.second.Load()
	if second != current && s.second.CompareAndSwap(current, second) {
		last := s.inSecond.Swap(0)
		if second != current+1 {
			last = 0
		}
		s.lastSecond.Store(last)
	}
	s.inSecond.Add(1)
}

// recentRate is the number of requests in this second or the last, whichever had more.
func (s *scopeState) recentRate() int { return int(max(s.inSecond.Load(), s.lastSecond.Load())) }

// replied counts a reply of Redis.
func (s *scopeState) replied(now time.Duration, r lua.ReserveReply) {
	switch {
	case r.Code == lua.ReserveAccepted && !r.Replay:
		s.accepted.Add(1)
	case r.Code == lua.ReserveSoldOut:
		s.soldOut.Add(1)
	}
	if r.Replay || r.Remaining == lua.Missing {
		return
	}
	s.available.Store(r.Remaining)
	if r.Remaining == 0 {
		s.soldOutNS.CompareAndSwap(0, int64(now))
	}
}

func (s *scopeState) took(d time.Duration) {
	i, _ := slices.BinarySearch(latencyBounds[:], d)
	s.latency[i].Add(1)
}

// p99 is the upper bound of the class in which the 99th percentile lies.
func (s *scopeState) p99() time.Duration {
	var counts [len(latencyBounds) + 1]int64
	var total int64
	for i := range counts {
		counts[i] = s.latency[i].Load()
		total += counts[i]
	}
	rank := int64(math.Ceil(float64(total) * 0.99))
	for i, n := range counts {
		if rank -= n; rank <= 0 && total > 0 {
			return latencyBounds[min(i, len(latencyBounds)-1)]
		}
	}
	return 0
}

func (s *scopeState) stats(now time.Duration) ScopeStats {
	stats := ScopeStats{
		Scope: s.scope, Requests: s.requests.Load(), Accepted: s.accepted.Load(), SoldOut: s.soldOut.Load(),
		LocalSoldOut: s.local.Load(), Failures: s.failures.Load(), LuaP99: s.p99(), Available: s.available.Load(),
		MarkerStanding: s.hint.active(now),
	}
	switch second := s.second.Load(); int64(now/time.Second) - second {
	case 0:
		stats.PerSecond = float64(s.lastSecond.Load())
	case 1:
		stats.PerSecond = float64(s.inSecond.Load())
	}
	if at := s.soldOutNS.Load(); at != 0 {
		stats.SoldOutAfter = time.Duration(at - s.firstNS.Load())
	}
	return stats
}

// HotScopes returns the n scopes with the most requests in the last full second, hottest first. If one scope
// saturates its Redis node, roll to a version with more buckets.
func (g *Gateway) HotScopes(n int) []ScopeStats {
	now := g.now()
	var all []ScopeStats
	for _, sale := range g.states() {
		for i := range sale.scopes {
			if s := sale.scopes[i].Load(); s != nil {
				all = append(all, s.stats(now))
			}
		}
	}
	slices.SortFunc(all, func(a, b ScopeStats) int {
		return cmp.Or(cmp.Compare(b.PerSecond, a.PerSecond), cmp.Compare(b.Requests, a.Requests), cmp.Compare(a.Scope.Tag(), b.Scope.Tag()))
	})
	return all[:min(n, len(all))]
}
