package bench

import (
	"fmt"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
)

// A realShop is busy, old and a millisecond away. bench/daemon-results.md describes it.
type realShop struct {
	*shop                // for its own gateways and consumers
	far      remote      // for the reconciler
	live     int         // scopes within their retention
	pid      int         // of the daemon
	consumer *os.Process // nil until it is started
	rival    rival
	rows     []result
}

const (
	resellingOn    = "RETURNS_ENABLED=true"
	noReleaseLimit = "FENCER_MAX_RELEASE_PERCENT=100"
	wholeShop      = 10_000 // scopes within their retention
)

func TestRealShop(t *testing.T) {
	var others map[string][]reference
	var tenth, whole []result
	t.Run("loop and asynq", func(t *testing.T) { others = othersBesideBuyers(t) })
	t.Run("a tenth", func(t *testing.T) { tenth = measureRealShop(t, wholeShop/10) })
	t.Run("whole", func(t *testing.T) { long(t); whole = measureRealShop(t, wholeShop) })
	if whole == nil {
		*publish = false // the page and the READMEs would give the small shop's figures as the large one's
		whole, tenth = tenth, nil
	}
	for _, r := range whole {
		if i := slices.IndexFunc(tenth, func(small result) bool { return small.work == r.work }); i >= 0 {
			r.tenth = withRange(tenth[i].value, tenth[i].turns, "")
		}
		r.beside = append(r.beside, others[r.work]...)
		inRealShop = append(inRealShop, r)
	}
}

func newRealShop(t *testing.T, live int) *realShop {
	t.Helper()
	s := &realShop{shop: newShop(t), live: live}
	s.config.Postgres.URL = stacktest.LoginURL(t, s.stack, s.config.Postgres.URL, "seckill_daemon", "seckill_operator")
	s.seed(live)
	s.far = s.aMillisecondAway()

	return s
}

func measureRealShop(t *testing.T, live int) []result {
	t.Helper()

	s := newRealShop(t, live)
	s.measureCommands()
	s.measureTrigger()
	commands := s.rows
	s.rows = nil
	sales := s.openSales()
	s.pid = s.far.start(resellingOn, noReleaseLimit)
	if live == wholeShop { // these take minutes of waiting
		s.measureLostMessages(sales.lost)
		s.measureIdle()
	}
	s.measureSwitchover()
	s.measureNeverQuiet(sales.unchanged)
	s.measureStuck(sales)
	s.stop(s.pid)
	if s.consumer != nil { // rows can be counted only once all sessions have ended
		check(s.consumer.Kill())
	}
	s.command("reconcile")
	s.measureOverview()
	s.measureRoll()
	s.measureCampaign()
	return append(s.rows, commands...)
}

// add notes a row, and fails the test if it breaks a bound.
func (s *realShop) add(r result) {
	s.t.Helper()
	s.t.Logf("%s: %s", r.work, withRange(r.value, r.turns, r.unit))
	for _, ref := range r.beside { // a run that is cut short prints no table
		s.t.Logf("  %s: %s", ref.name, withRange(ref.value, ref.turns, r.unit))
	}
	s.rows = append(s.rows, r)
	require(s.t, r)
}

// command measures a run of the program.
func (s *realShop) command(args ...string) (roundTrips, seconds float64) {
	stacktest.Program(s.t) // its build must not be timed
	return s.far.cost(func() { s.far.run([]string{resellingOn}, args...) })
}

// measureCommands runs before the daemon, whose round trips would be counted too.
func (s *realShop) measureCommands() {
	const unit = "round trips"
	each := func(work string, n int, most float64, does string, args ...string) {
		trips, seconds := s.command(args...)
		s.add(result{work: work, unit: unit, value: trips / float64(n), want: bound{atMost: most}, does: fmt.Sprintf("%s It takes %s.", does, figure(seconds, "s"))})
	}
	before := s.registryRowsRead()
	each("Quick reconciliation, per SKU", s.live, 0.37, "`reconcile` over all sales.", "reconcile")
	s.add(result{work: "Registry rows read by quick reconciliation, per SKU", value: (s.registryRowsRead() - before) / float64(s.live), want: bound{atMost: 7.3}})
	each("`status` with reselling enabled, per version", s.live, 0.2, "Every sale has cancelled orders.", "status")
	file, scopes := s.saleFile("today", 100)
	each("`sale create --file`, per SKU", len(scopes), 3.5, "A file of 100 SKUs. Its preview and its creation each read all live authority records.", "sale", "create", "--file", file)
	for _, scope := range scopes {
		s.sell(scope, 100)
	}
	each("Deep reconciliation, per small bucket", len(scopes), 5.5, "100 buckets with 100 orders each.", "reconcile", "--deep", "--activity", "today")
}

// registryRowsRead waits for the program's sessions to end, since only then have they reported what they read.
func (s *realShop) registryRowsRead() float64 {
	s.db.Reset()
	s.far.db.Reset()
	s.await("the end of the other sessions", func() bool {
		return s.number(`SELECT count(*)::float8 FROM pg_stat_activity WHERE datname = current_database() AND backend_type = 'client backend'`) == 1
	})
	return s.number(`SELECT sum(pg_stat_get_tuples_returned(oid))::float8 FROM pg_class WHERE relnamespace = 'seckill'::regnamespace AND relname LIKE 'scope%'`)
}

// measureTrigger times the shop's own statements in transactions that are rolled back.
func (s *realShop) measureTrigger() {
	const n = 2000
	eachRow := func(statement string) string {
		return fmt.Sprintf("DO $$ BEGIN FOR i IN 1..%d LOOP %s; END LOOP; END $$", n, statement)
	}
	insert := eachRow(`INSERT INTO shop.orders VALUES ('t' || i, 't' || i, 'q', 'today', 'sku0', 1, 0, 't' || i)`)
	pay := eachRow(`UPDATE shop.orders SET status = 'PAID' WHERE order_id = 't' || i`)
	microseconds := func(trigger bool, before, timed string) func() float64 {
		return func() float64 {
			tx := must(s.db.Begin(s.ctx))
			defer func() { check(tx.Rollback(s.ctx)) }()
			if !trigger {
				must(tx.Exec(s.ctx, `ALTER TABLE shop.orders DISABLE TRIGGER USER`))
			}
			must(tx.Exec(s.ctx, before))
			return 1e6 / perSecond(n, func() { must(tx.Exec(s.ctx, timed)) })
		}
	}
	m := mediansOf(5, microseconds(true, insert, pay), microseconds(false, insert, pay), microseconds(true, "SELECT", insert), microseconds(false, "SELECT", insert))
	s.add(result{
		work: "Order payment update", unit: "µs", value: m[0], does: "An UPDATE of the status, which runs no trigger function.",
		beside: []reference{{name: "without the order trigger", value: m[1], want: bound{atMost: 2}}},
	})
	s.add(result{
		work: workOrderInsert, unit: "µs", value: m[2], does: "The trigger writes the order's claim.",
		limit:  "The claim is a second row with its own indexes.",
		beside: []reference{{name: "without the order trigger", value: m[3]}},
	})
}

func (s *realShop) number(query string) (n float64) {
	check(s.db.QueryRow(s.ctx, query).Scan(&n))
	return n
}

func (s *realShop) measureIdle() {
	const (
		minutes = 2
		size    = `SELECT sum(pg_total_relation_size(oid))::float8 FROM pg_class WHERE relnamespace = 'seckill'::regnamespace AND relkind = 'r'`
		scanned = `SELECT sum(seq_tup_read)::float8 FROM pg_stat_user_tables WHERE schemaname = 'seckill' AND relname LIKE 'scope%'`
	)

	// The first round stores a sample of every seeded version, and later ones only the changes.
	s.await("the first samples", func() bool { return s.number(`SELECT count(*)::float8 FROM seckill.sample_round`) > 0 })

	sizeBefore, rowsBefore, cpuBefore := s.number(size), s.number(scanned), cpuTime(s.pid).Seconds()
	time.Sleep(minutes * time.Minute)
	each := float64(s.live * minutes)
	s.add(result{
		work: "Table growth per idle day, per bucket", unit: "KB", value: (s.number(size) - sizeBefore) / 1000 / each * 24 * 60, want: bound{atMost: 50},
		does: "Extrapolated from two idle minutes. Old reports and samples are deleted later.",
	})
	s.add(result{
		work: "Registry rows scanned per idle minute, per bucket", value: (s.number(scanned) - rowsBefore) / each, want: bound{atMost: 100},
		does: "Sequential scans by all jobs. Detects reads of past sales.",
	})
	s.add(result{
		work: workIdleCPU, unit: "% of a core", value: 100 * (cpuTime(s.pid).Seconds() - cpuBefore) / (minutes * 60), aim: bound{atMost: 5},
		does: "Including quick reconciliation.", limit: "It grows with the number of live buckets.",
	})
	s.add(result{
		work: workPeakMemory, unit: "MiB", value: peakMiB(s.pid), want: bound{atMost: 300},
		limit: "It grows with the number of buckets in Redis. Quick reconciliation keeps its report in memory.",
	})
}

func (s *realShop) measureSwitchover() {
	trips, seconds := s.far.cost(func() {
		must(s.db.Exec(s.ctx, `INSERT INTO seckill.manual_task (kind, cause, count) VALUES ('postgres_changed', 'timeline_changed', 1)`))
		s.await("the end of the halt", func() bool {
			return s.number(`SELECT count(*)::float8 FROM seckill.manual_task WHERE kind = 'postgres_changed' AND state = 'open'`) == 0
		})
	})
	s.add(result{
		work: "Recovery after a PostgreSQL switchover, per bucket", unit: "round trips", value: trips / float64(s.live), want: bound{atMost: 1},
		does:  fmt.Sprintf("Measured over the halt, which lasts %s. No bucket has released a unit yet.", figure(seconds, "s")),
		limit: "Buckets with released units must be scanned and re-fenced.",
	})
}

// bytesFromRocketMQ is what the daemon has read, less the answers of Redis and PostgreSQL.
func (s *realShop) bytesFromRocketMQ() float64 {
	_, others := s.far.traffic()
	return numberAfter(`rchar:\s*`, string(must(os.ReadFile(fmt.Sprintf("/proc/%d/io", s.pid))))) - others
}
