package bench

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
)

// A realShop is busy, old and a millisecond away. bench/daemon-results.md describes it.
type realShop struct {
	*shop              // for its own gateways and consumers
	far     remote     // for the reconciler
	owner   *testing.T // the test whose parts share the shop
	table   *[]result
	live    int // scopes within their retention
	pid     int // of the daemon
	started time.Time
	// consumer is nil until it is started.
	consumer *os.Process
	rival    rival
}

const (
	resellingOn    = "RETURNS_ENABLED=true"
	noReleaseLimit = "FENCER_MAX_RELEASE_PERCENT=100"
	// Scopes within their retention.
	largeShop  = 10_000
	mediumShop = 1000
	// mediumSuffix keeps the names of the two shops' rows apart.
	mediumSuffix = ", medium shop"
)

func TestMediumShop(t *testing.T) {
	defer failOnPanic(t)

	s := newRealShop(t, mediumShop, &inMediumShop)
	s.part("commands", func() { s.measureCommands(mediumSuffix) })

	s.startDaemon()
	s.part("River in a rush", func() { s.measureRush(mediumSuffix) })
	s.part("River under light load", func() { s.measureLightLoad(mediumSuffix) })
	s.part("busy core", s.measureBusyCore)
	s.part("uneven networks", s.measureUnevenNetworks)
}

// TestLargeShop has its parts in an order that matters: each leaves sales and orders behind.
func TestLargeShop(t *testing.T) {
	defer failOnPanic(t)

	long(t)

	s := newRealShop(t, largeShop, &inLargeShop, statementStatistics...)
	must(s.db.Exec(s.ctx, `CREATE EXTENSION pg_stat_statements`))

	s.part("commands", func() { s.measureCommands("") })
	s.part("trigger", s.measureTrigger)

	s.startDaemon()
	s.part("lost messages", s.measureLostMessages)
	s.steadyPart("PostgreSQL and daemon when idle", s.measureIdle)
	s.steadyPart("PostgreSQL in a rush", s.measureFreshRushLoad)
	s.steadyPart("switchover", s.measureSwitchover)
	s.steadyPart("sustained load", s.measureNeverQuiet)
	s.steadyPart("River in a rush", func() { s.measureRush("") })
	s.steadyPart("River under light load", func() { s.measureLightLoad("") })
	s.steadyPart("PostgreSQL in an aged sale", s.measureAgedRushLoad)
	s.steadyPart("River in an aged sale", s.measureAgedSale)

	s.stopDaemon()
	s.part("overview", s.measureOverview)
	s.part("roll", s.measureRoll)
	s.part("campaign", s.measureCampaign)
}

func newRealShop(t *testing.T, live int, table *[]result, postgresSettings ...string) *realShop {
	t.Helper()

	s := &realShop{shop: newShop(t, postgresSettings...), owner: t, table: table, live: live}
	s.config.Postgres.URL = stacktest.LoginURL(t, s.stack, s.config.Postgres.URL, "seckill_daemon", "seckill_operator")
	s.seed(live)
	s.far = s.aMillisecondAway()
	s.rival = newRival(t)

	return s
}

// part runs a measurement as a subtest, so that -run can select it, and its failure does not end the others.
func (s *realShop) part(name string, measure func()) {
	reportTo := func(t *testing.T) {
		t.Helper()

		for _, view := range []*shop{s.shop, s.far.shop, s.rival.shop, s.rival.far.shop} {
			view.t = t
		}
	}
	defer reportTo(s.owner)

	s.owner.Run(name, func(t *testing.T) {
		defer failOnPanic(t)

		reportTo(t)
		measure()
	})
}

// steadyPart is a part that begins once the daemon has done the work of its start. The first quick reconciliation
// reads every sale, and the first round of samples stores every version.
func (s *realShop) steadyPart(name string, measure func()) {
	const firstRuns = `SELECT count(*)::float8 FROM seckill.job
		WHERE name = '` + daemon.JobReconcileQuick + `' AND last_finished_at IS NOT NULL AND EXISTS (SELECT FROM seckill.sample_round)`

	s.part(name, func() {
		time.Sleep(time.Until(s.started.Add(time.Minute)))
		s.await("the first quick reconciliation and samples", func() bool { return s.number(firstRuns) > 0 })

		measure()
	})
}

func (s *realShop) startDaemon() {
	s.pid = s.far.start(resellingOn, noReleaseLimit)
	s.started = time.Now()
}

// stopDaemon also ends the consumer, because rows can be counted only once all sessions have ended.
func (s *realShop) stopDaemon() {
	s.stop(s.pid)

	if s.consumer != nil {
		check(s.consumer.Kill())
	}
}

func (s *realShop) add(r result) {
	s.t.Helper()
	recordIn(s.t, s.table, r)
}

// command measures a run of the program.
func (s *realShop) command(args ...string) (roundTrips, seconds float64) {
	stacktest.Program(s.t) // its build must not be timed
	return s.far.cost(func() { s.far.run([]string{resellingOn}, args...) })
}

// measureCommands runs before the daemon, whose round trips would be counted too. Both shops run it, because a
// fixed cost weighs more in the medium one, and a cost per sale in the large one.
func (s *realShop) measureCommands(suffix string) {
	const unit = "round trips"
	each := func(work string, n int, most float64, does string, args ...string) {
		trips, seconds := s.command(args...)
		s.add(result{work: work + suffix, unit: unit, value: trips / float64(n), want: bound{atMost: most}, does: fmt.Sprintf("%s It takes %s.", does, figure(seconds, "s"))})
	}
	before := s.registryRowsRead()
	each("Quick reconciliation, per SKU", s.live, 0.37, "`reconcile` over all sales.", "reconcile")
	s.add(result{work: "Registry rows read by quick reconciliation, per SKU" + suffix, value: (s.registryRowsRead() - before) / float64(s.live), want: bound{atMost: 7.3}})
	each("`status` with reselling enabled, per version", s.live, 0.2, "Every sale has cancelled orders.", "status")
	file, scopes := s.saleFile("today", 100)
	each("`sale create --file`, per SKU", len(scopes), 3.5, "A file of 100 SKUs.", "sale", "create", "--file", file)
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
	microseconds := func(trigger bool) func() float64 {
		return func() float64 {
			tx := must(s.db.Begin(s.ctx))
			defer func() { check(tx.Rollback(s.ctx)) }()
			if !trigger {
				must(tx.Exec(s.ctx, `ALTER TABLE shop.orders DISABLE TRIGGER USER`))
			}
			must(tx.Exec(s.ctx, insert))
			return 1e6 / perSecond(n, func() { must(tx.Exec(s.ctx, pay)) })
		}
	}
	m := mediansOf(5, microseconds(true), microseconds(false))
	s.add(result{
		work: "Order payment update", unit: "µs", value: m[0], does: "An UPDATE of the status, which runs no trigger function.",
		beside: []reference{{name: "without the order trigger", value: m[1], want: bound{atMost: 2}}},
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

	sizeBefore, rowsBefore, cpuBefore := s.number(size), s.number(scanned), cpuTime(s.pid).Seconds()
	onPostgres, _ := s.postgresLoad(minutes * time.Minute)
	s.addPostgresLoad(idleLoad, onPostgres)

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
		does: fmt.Sprintf("Measured over the halt, which lasts %s. No bucket has released a unit, which would need a scan.", figure(seconds, "s")),
	})
}

// bytesFromRocketMQ is what the daemon has read, less the answers of Redis and PostgreSQL.
func (s *realShop) bytesFromRocketMQ() float64 {
	_, others := s.far.traffic()
	return numberAfter(`rchar:\s*`, string(must(os.ReadFile(fmt.Sprintf("/proc/%d/io", s.pid))))) - others
}
