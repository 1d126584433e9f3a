package bench

import (
	"runtime/debug"
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// backlog is more than the daemon gives back in one turn.
const backlog = 45_000

func TestReserveBesideADrain(t *testing.T) {
	s := newShop(t)
	r := rush{shop: s, selling: s.sale(1, 600_000), draining: s.sale(1, backlog)}
	stacktest.Program(t) // compiled before anything is timed
	unix.Sync()

	sharedAlone, sharedBeside, _ := r.measure(3, func(int) {})
	place := s.divideCores()
	alone, beside, rate := r.measure(7, place)
	record(t, result{
		work: "P99 of reserve beside a drain", unit: "µs", value: beside.typicalP99(),
		does: "1,000 purchases a second, while the daemon gives back " + figure(rate, "/s") + " on the same Redis. " +
			"Redis and the buyers have half of the cores, all else the other half. The median of 21 seconds' P99.",
		limit: "Redis has one thread, so a purchase waits for the daemon's commands ahead of it. " +
			"The daemon therefore [yields to buyers](protocol.md), and drains more slowly. The other rows are measured without buyers.",
		beside: []reference{{name: "without the daemon", value: alone.typicalP99()}},
	})
	record(t, result{
		work: "The same P99 over all 21 seconds", unit: "µs", value: quantile(slices.Concat(beside...), 0.99),
		does:   "One stall of the machine, or a quick comparison, decides this figure.",
		beside: []reference{{name: "without the daemon", value: quantile(slices.Concat(alone...), 0.99)}},
	})
	record(t, result{
		work: "The same P99 on shared cores", unit: "µs", value: sharedBeside.typicalP99(), does: "Every process runs on any core.",
		limit:  "Redis and the buyers also wait for a core that PostgreSQL or the daemon is using. Give Redis a core of its own.",
		beside: []reference{{name: "without the daemon", value: sharedAlone.typicalP99()}},
	})
	if *quick {
		return
	}
	s.thousandScopes()
	alone, beside, _ = r.measure(5, place)
	record(t, result{
		work: "The same P99 with 1,000 more scopes", unit: "µs", value: beside.typicalP99(), does: "They are on sale, and nobody buys in them.",
		limit:  "The daemon reads all scopes to look for work and to measure. It also checks them all when it starts.",
		beside: []reference{{name: "without the daemon", value: alone.typicalP99()}},
	})
}

// A rush is buyers in one scope, and a backlog of releases in another.
type rush struct {
	*shop
	selling, draining reservation.Scope
}

// measure takes turns without a daemon and with one, which place may move to its cores. The rate is the units
// given back in a second.
func (r rush) measure(turns int, place func(pid int)) (alone, beside seconds, rate float64) {
	left := func() int { return r.members(r.draining, reservation.ReservationExpiry) }
	var rates []float64
	for range turns {
		r.givingBack().fill(r.draining, backlog-left())
		alone = append(alone, r.threeSeconds()...)
		pid, before, began := r.launch("FENCER_MAX_RELEASE_PERCENT=100"), left(), time.Now()
		place(pid)
		r.buy(r.selling, func() bool { return left() == before && time.Since(began) < stacktest.Patience }) // the sale goes on while it starts
		before, began = left(), time.Now()
		beside = append(beside, r.threeSeconds()...)
		rates = append(rates, float64(before-left())/time.Since(began).Seconds())
		if left() == before || left() == 0 {
			r.t.Fatalf("the daemon did not drain throughout: the backlog went from %d to %d", before, left())
		}
		check(unix.Kill(pid, unix.SIGTERM))
		r.buy(r.selling, func() bool { return !ended(pid) })
	}
	r.t.Logf("P99 by second: %v alone, %v beside the drain", alone.p99s(), beside.p99s())
	return alone, beside, quantile(rates, 0.5)
}

// ended reports whether a child process has ended, and leaves it to be waited for.
func ended(pid int) bool {
	var info unix.Siginfo
	check(unix.Waitid(unix.P_PID, pid, &info, unix.WEXITED|unix.WNOHANG|unix.WNOWAIT, nil))
	return info.Signo != 0
}

// seconds are the times of the purchases, second by second.
type seconds [][]float64

func (s seconds) p99s() (p99 []float64) {
	for _, took := range s {
		p99 = append(p99, quantile(took, 0.99))
	}
	return p99
}

func (s seconds) typicalP99() float64 { return quantile(s.p99s(), 0.5) }

func (r rush) threeSeconds() (took seconds) {
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // the buyers' own pauses would hide those that the daemon causes
	for range 3 {
		end := time.Now().Add(time.Second)
		took = append(took, r.buy(r.selling, func() bool { return time.Now().Before(end) }))
	}
	return took
}

// buy reserves a thousand times a second for as long as goOn says, and returns each call's time in microseconds.
// A slow call does not delay the next one.
func (s *shop) buy(scope reservation.Scope, goOn func() bool) (took []float64) {
	var mu sync.Mutex
	var calls sync.WaitGroup
	for n, began := 0, time.Now(); n%100 != 0 || goOn(); n++ {
		time.Sleep(time.Until(began.Add(time.Duration(n) * time.Millisecond)))
		batch, request := s.scripts.Batch(), s.request(scope, time.Hour)
		reply := batch.Reserve(scope, request)
		calls.Go(func() {
			asked := time.Now()
			check(batch.Run(s.ctx))
			latency := time.Since(asked)
			if code := must(reply.Get()).Code; code != lua.ReserveAccepted {
				s.t.Errorf("reserve replied %s", code)
			}
			sent := s.scripts.Batch()
			sent.Transition(scope, lua.TransitionArgs{ReservationID: request.ReservationID, Target: reservation.StatusEnqueued})
			check(sent.Run(s.ctx))
			mu.Lock()
			defer mu.Unlock()
			took = append(took, float64(latency.Microseconds()))
		})
	}
	calls.Wait()
	return took
}
