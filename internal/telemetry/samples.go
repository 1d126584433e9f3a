package telemetry

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Groups of samples.
const (
	groupRedis       = "redis"
	groupEvictions   = "evictions"
	groupStock       = "stock"
	groupUnits       = "units"
	groupKeys        = "keys"
	groupTransfers   = "transfers"
	groupAdjustments = "supplies"
	groupTasks       = "tasks"
	groupReconcile   = "reconcile"
	groupServices    = "services"
	groupReports     = "reports"
	groupPurge       = "purge"
)

var stockMetrics = []metric{
	{name: "scopes", help: "Stock buckets within their retention, by state in Redis. missing: Redis has lost it. absent: not in Redis, but given up, held or never opened. unreadable: its node does not answer.", labels: []string{"state"}},
	{name: "soldout_scopes", help: "Stock buckets within their retention that have no unit available."},
	{name: "sku_units", help: "Sold and available units of the 100 largest SKUs on sale. The rest are summed under the SKU (others).", labels: []string{"activity", "sku", "state"}},
	{name: "stock_deviating_scopes", help: "Stock buckets whose initial stock is not available plus reserved units, for example after a manual edit."},
	{name: "bucket_remaining_variance", help: "Variance of the available units of a version's buckets, of the most uneven version on sale."},
	{name: "bucket_remaining_spread", help: "Most minus least available units of a version's buckets, of the most uneven version on sale."},
	{name: "bucket_soldout_uneven_seconds", help: "For how long a bucket has been sold out while another of its version had units left, of the version on sale where that has lasted longest."},
}

// Stock is what the live scopes hold, added up.
type Stock struct {
	States        map[string]int // by state, or missing, absent or unreadable
	SoldOut       int
	Deviating     int // scopes
	MostVariance  float64
	MostSpread    int64
	SoldOutUneven time.Duration
}

// SetStock shows what the live scopes hold.
func (m *Metrics) SetStock(stock Stock) {
	s := m.board.sample()
	for state, n := range stock.States {
		s.set("scopes", float64(n), state)
	}
	s.set("soldout_scopes", float64(stock.SoldOut))
	s.set("stock_deviating_scopes", float64(stock.Deviating))
	s.set("bucket_remaining_variance", stock.MostVariance)
	s.set("bucket_remaining_spread", float64(stock.MostSpread))
	s.set("bucket_soldout_uneven_seconds", stock.SoldOutUneven.Seconds())
	m.board.show(groupStock, s)
}

// SKUUnits are the units of one SKU, or the sum of several.
type SKUUnits struct {
	ActivityID, SKUID string
	Sold, Available   int64
}

// SetUnits shows the units of these SKUs, and of no others.
func (m *Metrics) SetUnits(skus []SKUUnits) {
	s := m.board.sample()
	for _, sku := range skus {
		s.set("sku_units", float64(sku.Sold), sku.ActivityID, sku.SKUID, "sold")
		s.set("sku_units", float64(sku.Available), sku.ActivityID, sku.SKUID, "available")
	}

	m.board.show(groupUnits, s)
}

var keyMetrics = []metric{
	{name: "request_shard_max_fields", help: "Stored answers to buyers' requests in the biggest of the Redis hashes that hold them."},
	{name: "request_shard_skew_ratio", help: "Size of the biggest Redis hash of stored answers divided by the average of its bucket, in the most uneven bucket; 1 while there are too few requests to say."},
	{name: "index_max_members", help: "Reservations in the biggest Redis sorted set of that kind.", labels: []string{"index"}},
	{name: "big_key_max_bytes", help: "Estimated memory of the biggest key of that kind.", labels: []string{"key"}},
	{name: "hottest_scope_requests_per_second", help: "New request ids per second in the busiest stock bucket."},
}

// Keys are the biggest keys of the live scopes.
type Keys struct {
	MaxFields                             int64
	Skew                                  float64
	Pending, Expiry                       int64 // members
	ShardBytes, PendingBytes, ExpiryBytes int64
	HottestRate                           float64 // requests per second
}

// SetKeys shows how big the keys have grown.
func (m *Metrics) SetKeys(k Keys) {
	s := m.board.sample()
	s.set("request_shard_max_fields", float64(k.MaxFields))
	s.set("request_shard_skew_ratio", k.Skew)
	s.set("index_max_members", float64(k.Pending), "send_pending")
	s.set("index_max_members", float64(k.Expiry), "reservation_expiry")
	s.set("big_key_max_bytes", float64(k.ShardBytes), "req")
	s.set("big_key_max_bytes", float64(k.PendingBytes), "send_pending")
	s.set("big_key_max_bytes", float64(k.ExpiryBytes), "reservation_expiry")
	s.set("hottest_scope_requests_per_second", k.HottestRate)
	m.board.show(groupKeys, s)
}

var workMetrics = []metric{
	{name: "bucket_transfer_pending", help: "Unfinished transfers of units between buckets, and unfinished additions and withdrawals of stock."},
	{name: "bucket_transfer_oldest_age_seconds", help: "Age of the oldest unfinished transfer, except booked withdrawals and begun transfers of closed versions."},
	{name: "supplied_units_total", help: "Units that were added to running versions, or withdrawn from them. Every instance reports the same sum.", labels: []string{"direction"}, counter: true},
	{name: "tasks_open", help: "Open tasks that need an operator, by kind.", labels: []string{"kind"}},
	{name: "tasks_oldest_age_seconds", help: "Age of the oldest open task of that kind.", labels: []string{"kind"}},
}

// SetTransfers shows how many transfers are not finished, and the oldest's age.
func (m *Metrics) SetTransfers(pending int, oldest time.Duration) {
	s := m.board.sample()
	s.set("bucket_transfer_pending", float64(pending))
	s.set("bucket_transfer_oldest_age_seconds", oldest.Seconds())
	m.board.show(groupTransfers, s)
}

// SetAdjusted shows how many units were ever added and withdrawn.
func (m *Metrics) SetAdjusted(added, withdrawn float64) {
	s := m.board.sample()
	s.set("supplied_units_total", added, "added")
	s.set("supplied_units_total", withdrawn, "withdrawn")
	m.board.show(groupAdjustments, s)
}

// OpenTasks are the open tasks of one kind.
type OpenTasks struct {
	Kind   string
	Count  int
	Oldest time.Duration
}

// SetTasks records the open tasks by kind.
func (m *Metrics) SetTasks(kinds []OpenTasks) {
	s := m.board.sample()
	for _, k := range kinds {
		s.set("tasks_open", float64(k.Count), k.Kind)
		s.set("tasks_oldest_age_seconds", k.Oldest.Seconds(), k.Kind)
	}
	m.board.show(groupTasks, s)
}

var reconcileMetrics = []metric{
	{name: "reconcile_last_finished_timestamp_seconds", help: "When the last reconciliation of all stock buckets finished; mode is quick or deep.", labels: []string{"mode"}},
	{name: "reconcile_overdue_seconds", help: "For how long the next quick or deep reconciliation has been due; absent if it has no schedule.", labels: []string{"mode"}},
	{name: "reports_overdue_seconds", help: "For how long the oldest report has outlived reconcile.retention, by where it is: postgres or report_dir; counted each hour.", labels: []string{"place"}},
	{name: "purge_claims_kept", help: "Old claims that the last purge kept because a broker could not be asked."},
	{name: "reconcile_verdict", help: "1 for the verdict of the last quick or deep reconciliation, 0 for the other verdicts.", labels: []string{"mode", "verdict"}},
	{name: "reconcile_incomplete", help: "Places that the last quick or deep reconciliation could not read.", labels: []string{"mode"}},
}

// Reconciliation is the last finished run of one mode over all scopes.
type Reconciliation struct {
	Mode       string
	Verdict    string
	FinishedAt time.Time
	Incomplete int
}

var verdicts = []string{"consistent", "drift", "incomplete"}

// SetReports records how long reports have been kept beyond their retention.
func (m *Metrics) SetReports(overdue map[string]time.Duration) {
	s := m.board.sample()
	for place, late := range overdue {
		s.set("reports_overdue_seconds", late.Seconds(), place)
	}
	m.board.show(groupReports, s)
}

// SetClaimsKept shows how many old claims the last purge had to keep.
func (m *Metrics) SetClaimsKept(claims int64) {
	s := m.board.sample()
	s.set("purge_claims_kept", float64(claims))
	m.board.show(groupPurge, s)
}

// SetReconciliations shows the last run of each mode, and for how long the next
// one has been due.
func (m *Metrics) SetReconciliations(runs []Reconciliation, overdue map[string]time.Duration) {
	s := m.board.sample()
	for mode, late := range overdue {
		s.set("reconcile_overdue_seconds", late.Seconds(), mode)
	}
	for _, r := range runs {
		s.set("reconcile_last_finished_timestamp_seconds", float64(r.FinishedAt.UnixMilli())/1000, r.Mode)
		for _, v := range verdicts {
			s.flag("reconcile_verdict", v == r.Verdict, r.Mode, v)
		}
		s.set("reconcile_incomplete", float64(r.Incomplete), r.Mode)
	}
	m.board.show(groupReconcile, s)
}

var serviceMetrics = []metric{
	{name: "dependency_up", help: "1 if the service could be used at the last check: for redis every master, for postgres the server, for rocketmq a name server and every broker of the topic.", labels: []string{"dependency"}},
	{name: "rocketmq_broker_up", help: "Whether the broker answered the last check. One that the name servers have dropped stays at 0 until you run reconciler broker forget.", labels: []string{"broker"}},
	{name: "rocketmq_group_known", help: "Whether a broker knows the order consumer's group."},
}

// Services tells which dependencies are up.
type Services struct {
	Up         map[string]bool // redis, postgres, rocketmq
	Brokers    map[string]bool // by name
	GroupKnown bool
}

// SetServices records which dependencies are up.
func (m *Metrics) SetServices(v Services) {
	s := m.board.sample()
	for name, up := range v.Up {
		s.flag("dependency_up", up, name)
	}
	for name, up := range v.Brokers {
		s.flag("rocketmq_broker_up", up, name)
	}
	s.flag("rocketmq_group_known", v.GroupKnown)
	m.board.show(groupServices, s)
}

// Sources of evidence.
const (
	SourceRedis    = "redis"
	SourcePostgres = "postgres"
	SourceRocketMQ = "rocketmq"
)

type evidence struct {
	queries, failures *prometheus.CounterVec
	complete          *prometheus.GaugeVec
}

func newEvidence() evidence {
	return evidence{
		queries:  counter("evidence_queries_total", "Reservations or messages that the daemon has looked up in PostgreSQL or RocketMQ before deciding on them.", "source"),
		failures: counter("evidence_failures_total", "Lookups of reservations or messages that PostgreSQL or RocketMQ could not answer, by cause.", "source", "cause"),
		complete: gauge("evidence_last_complete_timestamp_seconds", "When PostgreSQL or RocketMQ last answered all lookups of reservations or messages.", "source"),
	}
}

// ExpectEvidence exports the counters of a source, and of its causes of failure, at 0.
func (m *Metrics) ExpectEvidence(source string, causes ...string) {
	m.evidence.queries.WithLabelValues(source)
	for _, cause := range causes {
		m.evidence.failures.WithLabelValues(source, cause)
	}
}

// Asked counts the queries to a source and its failures by cause.
func (m *Metrics) Asked(source string, queries int, failures map[string]int) {
	if queries == 0 {
		return
	}
	m.evidence.queries.WithLabelValues(source).Add(float64(queries))
	failed := 0
	for cause, n := range failures {
		m.evidence.failures.WithLabelValues(source, cause).Add(float64(n))
		failed += n
	}
	if failed == 0 {
		m.evidence.complete.WithLabelValues(source).SetToCurrentTime()
	}
}

type lease struct {
	held, since *prometheus.GaugeVec // without labels, so that they are absent until set
	losses      *prometheus.CounterVec
}

func newLease() lease {
	return lease{
		held:   gauge("lease_held", "1 on the leader, 0 on standbys."),
		since:  gauge("lease_since_timestamp_seconds", "When this instance last gained or lost leadership."),
		losses: counter("lease_losses_total", "Times that this instance lost leadership."),
	}
}

// SetLease records whether this instance works. A standby drops its samples, since the leader exports
// newer ones.
func (m *Metrics) SetLease(held, lost bool) {
	m.lease.since.WithLabelValues().SetToCurrentTime()
	losses := m.lease.losses.WithLabelValues()
	if lost {
		losses.Inc()
	}
	if held {
		m.lease.held.WithLabelValues().Set(1)
		return
	}
	m.lease.held.WithLabelValues().Set(0)
	m.board.clear()
	m.BacklogUnknown()
	for _, v := range []*prometheus.GaugeVec{m.skipped, m.halted, m.acting, m.compared, m.findings, m.invariant, m.deviation} {
		v.Reset()
	}
}
