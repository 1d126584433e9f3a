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

const (
	stuck     = 10_000
	largeSale = 2_000_000 // no crowd buys it empty
	rushRate  = 1000      // purchases per second
	turns     = 3
	// An aged sale has so many orders, or so many fences within the window of the release limit.
	agedOrders = 100_000
	agedFences = 70_000
)

// workSales are the sale in which buyers buy, and the one that has the daemon's backlog.
type workSales struct{ selling, stuck reservation.Scope }

// openSale opens a sale with no history. It stays on sale afterwards, and so remains part of the daemon's routine work.
func (s *realShop) openSale() reservation.Scope {
	scope := s.sale(1, largeSale)
	check(s.redis.Set(s.ctx, reservation.DefaultKeyspace.CurrentVersion(scope.ActivityID), scope.Version, 0).Err())

	return scope
}

func (s *realShop) freshSales() workSales { return workSales{s.openSale(), s.openSale()} }

// saleWithOrders sells through the real scripts and the trigger.
func (s *realShop) saleWithOrders() reservation.Scope {
	const perTransaction = agedOrders / 20

	scope := s.openSale()
	for range agedOrders / perTransaction {
		s.sell(scope, perTransaction)
	}

	return scope
}

// agedSales has the daemon make the fences itself. They come last, because they leave the window after ten minutes.
func (s *realShop) agedSales() workSales {
	sales := workSales{s.saleWithOrders(), s.openSale()}
	for range agedFences / stuck {
		s.releaseWithoutBuyers(sales.stuck)
	}

	return sales
}

func (s *shop) rush(scope reservation.Scope) *crowd {
	return &crowd{shop: s, scope: scope, rate: rushRate, ttl: time.Hour / 4}
}

// measureNeverQuiet has a consumer that leaves every reservation to the fencer.
func (s *realShop) measureNeverQuiet() {
	const rate, waiting = 300, 2000
	scope := s.openSale()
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
		does: "After 20 s of 300 purchases per second, all confirmed by the daemon, at 2 ms latency. The initial backlog is 2,000.",
	})
}

// measureLostMessages sells through the real topic, to the consumer of examples/.
func (s *realShop) measureLostMessages() {
	scope := s.openSale()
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
	s.whilePaused([]string{daemon.JobEarlyRecovery}, func() {
		ordered(stuck) // unsent, so the daemon sends them
	})

	first, window := ordered(10, reservation.StatusEnqueued)
	second, again := ordered(10, reservation.StatusEnqueued)
	s.add(result{
		work: workLostMessage, unit: "s", value: max(first, second), want: bound{atMost: 60},
		does: "The slowest of 20 buyers whose message the broker acknowledged and then lost.",
	})
	s.add(result{
		work: "RocketMQ data read by a repeat search", unit: "KB", value: again / 1000, does: "Only messages newer than the last search are read.",
		beside: []reference{{name: "first search, among 10,000 messages", value: window / 1000, want: bound{atMost: 0.25}}},
	})
}

// startConsumer starts a consumer that outlives the current part.
func (s *realShop) startConsumer() {
	program := filepath.Join(s.owner.TempDir(), "consumer")
	if output, err := exec.CommandContext(s.ctx, "go", "build", "-C", "..", "-o", program, "./examples/consumer").CombinedOutput(); err != nil {
		s.t.Fatalf("%v\n%s", err, output)
	}
	cmd := exec.CommandContext(s.ctx, program)
	cmd.Dir = s.owner.TempDir()
	cmd.Env = append(s.environment(), "HOME="+cmd.Dir, "SHOP_POSTGRES_URL="+s.db.Config().ConnString())
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(cmd.Start())
	s.consumer = cmd.Process
	s.owner.Cleanup(func() { _ = cmd.Wait() }) // the test's context has killed it
}
