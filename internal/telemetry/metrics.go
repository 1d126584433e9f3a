package telemetry

import (
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/seckill/reconciler/internal/schedule"
	"github.com/seckill/reconciler/internal/worker"
)

const namespace = "seckill"

// Metrics holds the metrics that docs/reference/metrics.md lists. A metric is absent until it is set.
//
// No label holds the id of a user, reservation or scope, because their number is unbounded. Only sku_units names
// SKUs, and at most 100. Jobs are labelled "worker", since Prometheus itself uses "job".
type Metrics struct {
	registry *prometheus.Registry

	runs          *prometheus.CounterVec
	duration      *prometheus.HistogramVec
	waited        *prometheus.HistogramVec // without labels, so that it is absent until set
	lastSuccess   *prometheus.GaugeVec
	items         *prometheus.CounterVec
	backlog       *prometheus.GaugeVec
	oldestAge     *prometheus.GaugeVec
	skipped       *prometheus.GaugeVec
	halted        *prometheus.GaugeVec
	acting        *prometheus.GaugeVec // without labels, so that it is absent until set
	decisions     *prometheus.CounterVec
	pending       *prometheus.GaugeVec // without labels, so that they are absent until set
	pendingAge    *prometheus.GaugeVec
	expired       *prometheus.GaugeVec
	expiredAge    *prometheus.GaugeVec
	evidence      evidence
	lease         lease
	board         *board
	compared      *prometheus.GaugeVec
	findings      *prometheus.GaugeVec
	invariant     *prometheus.GaugeVec
	deviation     *prometheus.GaugeVec
	deliveries    *prometheus.CounterVec
	notifications *prometheus.CounterVec
	heldBack      *prometheus.CounterVec
	droppedLog    *prometheus.CounterVec
	returned      *prometheus.CounterVec
	holding       *prometheus.GaugeVec
}

var _ schedule.Recorder = (*Metrics)(nil)

// NewMetrics registers the seckill metrics and those of the Go runtime and the process.
func NewMetrics(version string) *Metrics {
	m := &Metrics{registry: prometheus.NewRegistry()}
	worker := []string{"worker"}
	m.runs = counter("job_runs_total", "Runs of a job, by result. A skipped run did not take place.", "worker", "result")
	m.duration = prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Namespace: namespace, Name: "job_duration_seconds", Help: "Time of one run of a job.",
		Buckets: []float64{.005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60, 300},
	}, worker)
	m.lastSuccess = gauge("job_last_success_timestamp_seconds", "When a job last ended without an error; until it first does, when this instance became the leader.", worker...)
	m.items = counter("job_items_total", "Work items that a job has handled, such as reservations, by result.", "worker", "result")
	m.backlog = gauge("job_backlog", "Work items, such as reservations, that are due for a job and not yet handled.", worker...)
	m.oldestAge = gauge("job_oldest_age_seconds", "How long a job's oldest work item has been due.", worker...)
	m.acting = gauge("acting", "1 in mode act, in which the daemon makes repairs; 0 in mode observe, in which it only reports.")
	m.halted = gauge("job_halted", "Stock buckets in which a job has halted, for example because the limit on releases was reached.", worker...)
	m.skipped = gauge("job_skipped_scopes", "Stock buckets that a job left out of its last successful run, because their data is lost or damaged.", worker...)
	m.decisions = counter("decisions_total", "Decisions about reservations, by action (verb) and by row of the decision table in docs/learn/protocol.md. Row orphan: Redis has lost the reservation's record.", "row", "verb")
	m.pending = gauge("send_pending_count", "Reservations whose order message is unsent, or whose send has an unknown outcome.")
	m.pendingAge = gauge("send_pending_oldest_age_seconds", "How long the oldest order message that is unsent, or whose send has an unknown outcome, has been due.")
	m.expired = gauge("reservation_expired_count", "Reservations with neither order nor release that are past their expiry, or past their next check.")
	m.expiredAge = gauge("reservation_expired_oldest_age_seconds", "How long the oldest expired reservation with neither order nor release has been due for a check.")
	m.compared = gauge("reconcile_scopes", "Stock buckets by their verdict in the last reconciliation; mode is quick or deep.", "mode", "verdict")
	m.findings = gauge("reconcile_findings", "Differences that the last reconciliation found and did not repair, by check; mode is quick or deep.", "mode", "check")
	m.invariant = gauge("stock_invariant_deviation", "Units by which the buckets' initial stock differed from available plus reserved units in the last reconciliation.")
	m.deviation = gauge("stock_count_deviation", "Units by which the buckets' reserved stock differed from their reservations and orders in the last reconciliation.")
	m.deliveries = counter("webhook_requests_total", "Requests to the webhook by how they ended.", "result")
	m.notifications = counter("calls_total", "Attempts to send a notification to a chat service, Alertmanager or the webhook, by result.", "channel", "result")
	m.heldBack = counter("redis_held_back_seconds_total", "Time that round trips to Redis waited, in sum, because buyers were busy on their node.")
	m.droppedLog = counter("log_lines_dropped_total", "Lines of the log that were dropped, because nobody read it for five seconds.")
	m.returned = counter("returns_total", "Units of cancelled orders that this instance put on sale again.")
	m.holding = gauge("cancelled_orders_holding_stock", "Cancelled orders that still hold a unit, in versions that are on sale.")
	m.waited = newWaitHistogram()
	m.evidence, m.lease = newEvidence(), newLease()
	m.board = newBoard(redisMetrics, stockMetrics, keyMetrics, workMetrics, waitMetrics, reconcileMetrics, serviceMetrics)
	build := gauge("build_info", "1, with the version of this build.", "version")
	build.WithLabelValues(version).Set(1)

	m.registry.MustRegister(
		m.runs, m.duration, m.waited, m.lastSuccess, m.items, m.backlog, m.oldestAge, m.skipped, m.halted, m.acting, m.decisions,
		m.pending, m.pendingAge, m.expired, m.expiredAge, m.compared, m.findings, m.invariant, m.deviation, m.deliveries, m.notifications, m.heldBack, m.droppedLog, m.returned, m.holding, build,
		m.evidence.queries, m.evidence.failures, m.evidence.complete, m.lease.held, m.lease.since, m.lease.losses, m.board,
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
	)
	return m
}

func counter(name, help string, labels ...string) *prometheus.CounterVec {
	return prometheus.NewCounterVec(prometheus.CounterOpts{Namespace: namespace, Name: name, Help: help}, labels)
}

func gauge(name, help string, labels ...string) *prometheus.GaugeVec {
	return prometheus.NewGaugeVec(prometheus.GaugeOpts{Namespace: namespace, Name: name, Help: help}, labels)
}

// DroppedLines counts lines that a [LogOutput] has dropped.
func (m *Metrics) DroppedLines(n int) { m.droppedLog.WithLabelValues().Add(float64(n)) }

// Gatherer returns the registry.
func (m *Metrics) Gatherer() prometheus.Gatherer { return m.registry }

// Handler serves the metrics to Prometheus.
func (m *Metrics) Handler() http.Handler {
	return promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{Registry: m.registry})
}

// ExpectJob sets a job's last success to now, so that an alert also fires for a job that never succeeds.
func (m *Metrics) ExpectJob(job string) { m.lastSuccess.WithLabelValues(job).SetToCurrentTime() }

// JobStarted is part of [schedule.Recorder]. It records nothing.
func (m *Metrics) JobStarted(schedule.Run) {}

// JobFinished counts a run, its time and its items.
func (m *Metrics) JobFinished(run schedule.Run) {
	m.runs.WithLabelValues(run.Job, string(run.Outcome)).Inc()
	m.duration.WithLabelValues(run.Job).Observe(run.Finished.Sub(run.Started).Seconds())
	if run.Outcome == schedule.Succeeded || run.Outcome == schedule.Partial {
		m.skipped.WithLabelValues(run.Job).Set(float64(run.Items[schedule.ItemSkippedScopes]))
		m.lastSuccess.WithLabelValues(run.Job).Set(float64(run.Finished.UnixMilli()) / 1000)
	}
	m.JobItems(run.Job, run.Items)
}

// JobItems counts what a job has done.
func (m *Metrics) JobItems(job string, items schedule.Result) {
	for result, n := range items {
		if n > 0 && result != schedule.ItemSkippedScopes {
			m.items.WithLabelValues(job, result).Add(float64(n))
		}
	}
}

// JobSkipped counts a scheduled run that did not take place.
func (m *Metrics) JobSkipped(job string, _ error) {
	m.runs.WithLabelValues(job, "skipped").Inc()
}

// SetBacklog records a job's due items and the age of the oldest.
func (m *Metrics) SetBacklog(job string, items int, oldest time.Duration) {
	m.backlog.WithLabelValues(job).Set(float64(items))
	m.oldestAge.WithLabelValues(job).Set(oldest.Seconds())
}

// SetActing records whether the mode is act.
func (m *Metrics) SetActing(acting bool) {
	value := 0.0
	if acting {
		value = 1
	}
	m.acting.WithLabelValues().Set(value)
}

// SetHalted records in how many scopes a job is halted.
func (m *Metrics) SetHalted(job string, scopes int) {
	m.halted.WithLabelValues(job).Set(float64(scopes))
}

// Decided counts n decisions.
func (m *Metrics) Decided(row, verb string, n int) {
	m.decisions.WithLabelValues(row, verb).Add(float64(n))
}

// SetSendPending records the size of send_pending over all scopes and the age of its oldest due member.
func (m *Metrics) SetSendPending(members int64, oldest time.Duration) {
	m.pending.WithLabelValues().Set(float64(members))
	m.pendingAge.WithLabelValues().Set(oldest.Seconds())
}

// SetReservationExpired records the due members of reservation_expiry and the age of the oldest.
func (m *Metrics) SetReservationExpired(due int64, oldest time.Duration) {
	m.expired.WithLabelValues().Set(float64(due))
	m.expiredAge.WithLabelValues().Set(oldest.Seconds())
}

// BacklogUnknown removes the backlog metrics. Zeros would claim that nothing waits.
func (m *Metrics) BacklogUnknown() {
	for _, v := range []*prometheus.GaugeVec{m.pending, m.pendingAge, m.expired, m.expiredAge, m.backlog, m.oldestAge} {
		v.Reset()
	}
}

// SetReconciled records scopes by verdict and findings by check. Checks that did not run keep their values.
func (m *Metrics) SetReconciled(mode string, scopes, findings map[string]int) {
	for verdict, n := range scopes {
		m.compared.WithLabelValues(mode, verdict).Set(float64(n))
	}
	for check, n := range findings {
		m.findings.WithLabelValues(mode, check).Set(float64(n))
	}
}

// SetDeviation records by how many units the sides differ, over all scopes.
func (m *Metrics) SetDeviation(invariant, count int64) {
	m.invariant.WithLabelValues().Set(float64(invariant))
	m.deviation.WithLabelValues().Set(float64(count))
}

// WebhookAnswered counts a request to the webhook.
func (m *Metrics) WebhookAnswered(result string) { m.deliveries.WithLabelValues(result).Inc() }

// NotificationAnswered counts an attempt to call a channel.
func (m *Metrics) NotificationAnswered(channel, result string) {
	m.notifications.WithLabelValues(channel, result).Inc()
}

// HeldBack counts a wait for the limiter.
func (m *Metrics) HeldBack(wait time.Duration) { m.heldBack.WithLabelValues().Add(wait.Seconds()) }

// Returned records a pass of the job returns. After an incomplete one, the number of holding orders is unknown.
func (m *Metrics) Returned(units, holding int, complete bool) {
	m.returned.WithLabelValues().Add(float64(units))
	if complete {
		m.holding.WithLabelValues().Set(float64(holding))
	} else {
		m.holding.Reset()
	}
}

const groupWaits = "waits"

var waitMetrics = []metric{
	{name: "sales_paused", help: "Running sales that an operator has paused."},
	{name: "condition", help: "1 for the status that each customer impact condition has, and 0 for the other two.", labels: []string{"type", "status"}},
	{name: "buyers_waiting", help: "Buyers who have had no answer for half a minute, or whose consumer group has no member, by what they wait for.", labels: []string{"cause"}},
	{name: "buyer_longest_wait_seconds", help: "The longest time since their reservation among the waiting buyers.", labels: []string{"cause"}},
	{name: "buyers_unserved", help: "Buyers who wait for a consumer group that has no member, or that has answered nobody for half a minute.", labels: []string{"group", "topic"}},
	{name: "buyers_unanswered", help: "Buyers whose message has reached the consumer and led to neither order nor rejection. They count as waiting only during a halt."},
	{name: "consumers_online", help: "Order consumers of the group that the brokers list; absent where the brokers may not see them.", labels: []string{"group", "topic"}},
	{name: "consumer_lag_messages", help: "Messages of the order topic that lie beyond the consumer group's offsets.", labels: []string{"group", "topic"}},
}

func newWaitHistogram() *prometheus.HistogramVec {
	return prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Namespace: namespace, Name: "buyer_wait_seconds", Help: "Waits of buyers that have ended, of those that lasted half a minute.",
		Buckets: []float64{45, 60, 120, 300, 600, 900, 1800, 3600, 14400},
	}, nil)
}

// SetWaits shows who waits now, and counts the waits that have ended.
func (m *Metrics) SetWaits(now worker.Waits, ended []time.Duration) {
	histogram := m.waited.WithLabelValues()
	for _, wait := range ended {
		histogram.Observe(wait.Seconds())
	}
	buyers, longest := map[string]int{}, map[string]time.Duration{}
	for _, w := range now.Waits {
		buyers[w.Cause], longest[w.Cause] = buyers[w.Cause]+w.Buyers, max(longest[w.Cause], w.Longest)
	}
	s := m.board.sample()
	for _, cause := range worker.WaitCauses() {
		s.set("buyers_waiting", float64(buyers[cause]), cause)
		s.set("buyer_longest_wait_seconds", longest[cause].Seconds(), cause)
	}
	s.set("buyers_unanswered", float64(now.Declined+now.Delivered+buyers[worker.WaitHalted]))
	unserved := make([]int, len(now.Groups))
	for _, w := range now.Waits {
		if w.Unserved(now.Groups, 0) {
			unserved[w.Group] += w.Buyers
		}
	}
	for i, g := range now.Groups {
		s.set("buyers_unserved", float64(unserved[i]), g.Name, g.Topic)
		if g.Unread != "" {
			continue
		}
		s.set("consumer_lag_messages", float64(g.Lag), g.Name, g.Topic)
		if g.Online >= 0 {
			s.set("consumers_online", float64(g.Online), g.Name, g.Topic)
		}
	}
	m.board.show(groupWaits, s)
}

// SetConditions shows the status of each condition of the status summary, by its type, and how many sales are paused on purpose.
func (m *Metrics) SetConditions(conditions map[string]string, paused int) {
	s := m.board.sample()
	s.set("sales_paused", float64(paused))
	for name, now := range conditions {
		for _, status := range []string{"true", "false", "unknown"} {
			s.flag("condition", status == now, name, status)
		}
	}
	m.board.show("conditions", s)
}

// WaitsUnknown removes the gauges of [Metrics.SetWaits]. Zeros would claim that nobody waits.
func (m *Metrics) WaitsUnknown() { m.board.show(groupWaits, m.board.sample()) }
