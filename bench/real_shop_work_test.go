package bench

import (
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"github.com/seckill/reconciler/internal/daemon"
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
	largeSale = 2_000_000 // no crowd buys it empty
	rushRate  = 1000      // purchases per second
	turns     = 3         // of the work beside buyers
)

// workSales are the scopes in which the daemon gets work.
type workSales struct {
	selling, stuck, unchanged, lost reservation.Scope
}

func (s *realShop) openSales() workSales {
	open := func() reservation.Scope {
		scope := s.sale(1, largeSale)
		check(s.redis.Set(s.ctx, reservation.DefaultKeyspace.CurrentVersion(scope.ActivityID), scope.Version, 0).Err())
		return scope
	}
	return workSales{open(), open(), open(), open()}
}

func (s *shop) rush(scope reservation.Scope) *crowd {
	return &crowd{shop: s, scope: scope, rate: rushRate, ttl: time.Hour / 4}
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
		overdue = must(s.redis.ZCount(s.ctx, reservation.DefaultKeyspace.Index(scope, reservation.ReservationExpiry), "-inf", strconv.FormatInt(time.Now().UnixMilli(), 10)).Result())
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

	// Early recovery would search for the messages that wait for the consumer, and so leave the first search little to read.
	resume := s.pauseJobs(daemon.JobEarlyRecovery)
	ordered(stuck) // unsent, so the daemon sends them
	resume()

	first, window := ordered(10, reservation.StatusEnqueued)
	second, again := ordered(10, reservation.StatusEnqueued)
	s.add(result{
		work: workLostMessage, unit: "s", value: max(first, second), want: bound{atMost: 60},
		does: "The slowest of 20 buyers whose message the broker acknowledged and then lost.", limit: "The two seconds that early recovery waits after a send, and its search of the topic.",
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
