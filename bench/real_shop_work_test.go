package bench

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// The key figures of the page. The loop and the job queues are baselines for the first two, and for workP99.
const (
	workRelease     = "Release throughput under load"
	workSettle      = "Confirmation throughput under load"
	workLostMessage = "Lost message recovery time"
	workOrderInsert = "Order insert"
	workIdleCPU     = "Idle CPU usage"
	workPeakMemory  = "Peak memory"
)

const (
	stuck     = 10_000
	largeSale = 500_000 // no crowd buys it empty
	turns     = 3       // of the work beside buyers
	// A second value of redis.busy_percent, for shops that would rather have their units back sooner.
	largerShare     = "60"
	withLargerShare = ", with `redis.busy_percent: " + largerShare + "`"
)

// workSales are the scopes in which the daemon gets work.
type workSales struct {
	selling, stuck, unchanged, lost reservation.Scope
}

func (s *realShop) openSales() workSales {
	open := func() reservation.Scope {
		scope := s.sale(1, largeSale)
		check(s.redis.Set(s.ctx, reservation.CurrentVersionKey(scope.ActivityID), scope.Version, 0).Err())
		return scope
	}
	return workSales{open(), open(), open(), open()}
}

func (s *shop) rush(scope reservation.Scope) *crowd {
	return &crowd{shop: s, scope: scope, rate: 1000, ttl: time.Hour / 4}
}

// othersBesideBuyers gives the loop and the job queues the daemon's work. They have a shop of their own, since
// releases behind its back would halt the daemon.
func othersBesideBuyers(t *testing.T) map[string][]reference {
	t.Helper()
	s := newShop(t)
	far, selling := s.aMillisecondAway(), s.sale(1, largeSale)
	place := s.divideCores()
	beside := func(st stage, n int, work contender) (rate, p99 float64) {
		st.with(n, func(scope reservation.Scope, ids []string) float64 {
			p99 = s.rush(selling).buyDuring(func() { rate = work(scope, ids) }).p99()
			return rate
		})()
		return rate, p99
	}
	rows := purchaseControls(func() *crowd { return s.rush(selling) }, place)
	for _, other := range []struct {
		name string
		n    int
		work contender
	}{{"sequential loop", 500, loop(far.oneByOne)}, {"asynq, 100 workers", 1000, far.withAsynq}, {"River, 100 workers", few, far.withRiver}} {
		rates, p99s := make([]float64, turns), make([]float64, turns)
		for i := range turns {
			rates[i], p99s[i] = beside(s.releasing(), other.n, other.work)
		}
		settled, _ := beside(s.settling(), other.n, other.work)
		rows[workRelease] = append(rows[workRelease], medianOf(other.name, rates))
		rows[workP99] = append(rows[workP99], medianOf("with "+other.name, p99s))
		rows[workSettle] = append(rows[workSettle], reference{name: other.name, value: settled})
	}
	for _, r := range slices.Concat(rows[workRelease], rows[workP99]) {
		t.Logf("%s: %s", r.name, withRange(r.value, r.turns, ""))
	}
	// With the larger share, the aim is to be faster than River, at a P99 that is no higher.
	rate, p99 := rows[workRelease][len(rows[workRelease])-1], rows[workP99][len(rows[workP99])-1]
	rate.aim, p99.aim = bound{atLeast: 1}, bound{atMost: 1}
	rows[workRelease+withLargerShare], rows[workP99+withLargerShare] = []reference{rate}, []reference{p99}
	// With the default share, the aim is 1.5 times River's rate at a lower P99.
	rows[workRelease][len(rows[workRelease])-1].aim = bound{atLeast: 1.5}
	rows[workP99][len(rows[workP99])-1].aim = bound{atMost: 1}
	return rows
}

// settleStuck fills a scope while a hold keeps the daemon out. Then around lets it in and waits until it is done, by
// calling settle.
func (s *realShop) settleStuck(st stage, scope reservation.Scope, around func(settle func())) (rate, roundTrips float64) {
	hold := func(by any) {
		must(s.db.Exec(s.ctx, `UPDATE seckill.scope SET held_by = $2, held_reason = $2, held_at = CASE WHEN $2::text IS NOT NULL THEN now() END
			WHERE activity_id = $1`, scope.ActivityID, by))
	}
	hold("bench")
	ids := st.fill(scope, stuck)
	var seconds float64
	around(func() {
		roundTrips, seconds = s.far.cost(func() {
			hold(nil)
			s.await("the stuck reservations", func() bool { return s.members(scope, reservation.ReservationExpiry) == 0 })
		})
	})
	s.wantStatus(scope, ids, st.ends)
	return stuck / seconds, roundTrips
}

// releasingUnderLoad has the figures of each turn.
func (s *realShop) releasingUnderLoad(sales workSales) (rates, roundTrips []float64, trials []trial) {
	rates, roundTrips, trials = make([]float64, turns), make([]float64, turns), make([]trial, turns)
	for i := range turns {
		rates[i], roundTrips[i] = s.settleStuck(s.releasing(), sales.stuck, func(settle func()) { trials[i] = s.rush(sales.selling).buyDuring(settle) })
	}
	return rates, roundTrips, trials
}

func (s *realShop) measureStuck(sales workSales) {
	place := s.divideCores()
	place(s.pid)
	var alone span
	_, tripsAlone := s.settleStuck(s.releasing(), sales.stuck, func(settle func()) { alone = s.stopwatch().time(settle) })
	rates, trips, trials := s.releasingUnderLoad(sales)
	settled, _ := s.settleStuck(s.settling(), sales.stuck, func(settle func()) { s.rush(sales.selling).buyDuring(settle) })
	s.add(result{
		work: workRelease, unit: "/s", value: quantile(rates, 0.5), turns: rates, want: bound{atLeast: 800},
		does: "10,000 stuck units, under a load of 1,000 purchases per second on the same Redis. Includes the wait for the next pass.",
		limit: "`redis.busy_percent` gives all jobs a fifth of Redis's time, and charges releases their waits in its queue. " +
			"With a larger share, the core of the daemon and PostgreSQL saturates instead: see the rows with 60%. " +
			"The time also includes one to two seconds until the first release.",
	})
	s.add(result{
		work: "Redis CPU time per release", unit: "µs", value: alone.redis.Seconds() * 1e6 / stuck,
		does: "Without buyers, so it is the time that the daemon's commands occupy Redis. Includes its other jobs.",
	})
	for _, row := range purchaseRows {
		s.add(row.of(trials))
	}
	s.add(result{
		work: "Round trips for all releases under load", unit: "round trips", value: quantile(trips, 0.5), turns: trips,
		beside: []reference{{name: "without buyers", value: tripsAlone, want: bound{atMost: 3}}},
	})
	s.add(result{work: workSettle, unit: "/s", value: settled, does: "10,000 expired reservations with orders, under the same load."})

	if s.live < wholeShop {
		return
	}
	s.stop(s.pid)
	s.pid = s.far.start(resellingOn, noReleaseLimit, "REDIS_BUSY_PERCENT="+largerShare)
	place(s.pid)
	rates, _, trials = s.releasingUnderLoad(sales)
	p99s := inEach(trials, trial.p99)
	s.add(result{
		work: workRelease + withLargerShare, unit: "/s", value: quantile(rates, 0.5), turns: rates,
		does: "The target is higher throughput than River without higher purchase latency.",
		limit: "The core that the daemon shares with PostgreSQL, which writes a claim for each unit. " +
			"River's jobs fence nothing, and its time does not include a wait for the next pass.",
	})
	s.add(result{
		work: workP99 + withLargerShare, unit: "ms", value: quantile(p99s, 0.5), turns: p99s,
		limit: "The larger share lets more of the daemon's commands queue ahead of a purchase.",
	})
}

// measureNeverQuiet has a consumer that leaves every reservation to the fencer.
func (s *realShop) measureNeverQuiet(scope reservation.Scope) {
	const rate, waiting = 300, 2000
	s.far.delay(2 * time.Millisecond)
	defer s.far.delay(time.Millisecond)
	var overdue int64
	(&crowd{shop: s.shop, scope: scope, rate: rate, ttl: 2 * time.Second, unchangedConsumer: true}).buyDuring(func() {
		ids, users := s.reserve(scope, waiting, 2*time.Second, reservation.StatusEnqueued)
		s.order(scope, ids, users)
		time.Sleep(20 * time.Second)
		overdue = must(s.redis.ZCount(s.ctx, scope.IndexKey(reservation.ReservationExpiry), "-inf", strconv.FormatInt(time.Now().UnixMilli(), 10)).Result())
	})
	s.add(result{
		work: "Expired backlog under sustained load", unit: "reservations", value: float64(overdue), want: bound{atMost: 2 * rate},
		does: "After 20 s of 300 purchases per second, all confirmed by the daemon, at 2 ms latency. The initial backlog is 2,000.", limit: "`fencer.every`.",
	})
}

// measureLostMessages sells through the real topic, to the consumer of examples/.
func (s *realShop) measureLostMessages(scope reservation.Scope) {
	s.startConsumer()
	ordered := func(n int, path ...reservation.Status) (seconds, bytes float64) {
		before, began := s.bytesFromRocketMQ(), time.Now()
		ids, _ := s.reserve(scope, n, time.Hour/4, path...)
		s.await("the orders", func() bool { return s.members(scope, reservation.ReservationExpiry) == 0 })
		seconds, bytes = time.Since(began).Seconds(), s.bytesFromRocketMQ()-before
		s.wantStatus(scope, ids, reservation.StatusOrderCreated)
		return seconds, bytes
	}
	ordered(stuck) // unsent, so the daemon sends them
	first, window := ordered(10, reservation.StatusEnqueued)
	second, again := ordered(10, reservation.StatusEnqueued)
	s.add(result{
		work: workLostMessage, unit: "s", value: max(first, second), want: bound{atMost: 60},
		does: "The slowest of 20 buyers whose message the broker acknowledged and then lost.", limit: "`fencer.first_look`.",
	})
	s.add(result{
		work: "RocketMQ data read by a repeat search", unit: "KB", value: again / 1000, does: "Only messages newer than the last search are read.",
		beside: []reference{{name: "first search, among 10,000 messages", value: window / 1000, want: bound{atMost: 0.25}}},
	})
}

func (s *realShop) startConsumer() {
	program := filepath.Join(s.t.TempDir(), "consumer")
	if output, err := exec.CommandContext(s.ctx, "go", "build", "-C", "..", "-o", program, "./examples/consumer").CombinedOutput(); err != nil {
		s.t.Fatalf("%v\n%s", err, output)
	}
	cmd := exec.CommandContext(s.ctx, program)
	cmd.Dir = s.t.TempDir()
	cmd.Env = append(s.environment(), "HOME="+cmd.Dir, "SHOP_POSTGRES_URL="+s.db.Config().ConnString())
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(cmd.Start())
	s.consumer = cmd.Process
	s.t.Cleanup(func() { _ = cmd.Wait() }) // the test's context has killed it
}
