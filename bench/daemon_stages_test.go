package bench

import (
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/reservation"
)

// How many reservations fast and slow contenders get, so that each works for about a second.
const many, few = 20_000, 3_000

// A stage is a kind of work, of which each contender gets a fresh scope full.
type stage struct {
	*shop
	fill func(scope reservation.Scope, n int) (ids []string)
	ends reservation.Status
}

// A contender does the work of a stage and returns its rate.
type contender func(scope reservation.Scope, ids []string) float64

func (st stage) with(n int, c contender) func() float64 {
	return func() float64 {
		scope := st.sale(1, n)
		ids := st.fill(scope, n)
		time.Sleep(2 * time.Millisecond) // the last one expires
		rate := c(scope, ids)
		st.wantStatus(scope, ids, st.ends)
		return rate
	}
}

func loop(run func(reservation.Scope)) contender {
	return func(scope reservation.Scope, ids []string) float64 { return perSecond(len(ids), func() { run(scope) }) }
}

// passes runs passes of a job, with no pause between them, until the index is empty.
func (s *shop) passes(d *daemon.Daemon, job string, index reservation.Index) contender {
	return loop(func(scope reservation.Scope) {
		for s.members(scope, index) > 0 {
			must(d.Step(s.ctx, job))
		}
	})
}

func (s *shop) members(scope reservation.Scope, index reservation.Index) int {
	return int(must(s.redis.ZCard(s.ctx, reservation.DefaultKeyspace.Index(scope, index)).Result()))
}

func (s *shop) releasing() stage {
	return stage{s, func(scope reservation.Scope, n int) []string {
		ids, _ := s.reserve(scope, n, time.Millisecond, reservation.StatusReleasePending)
		return ids
	}, reservation.StatusReleased}
}

func TestRelease(t *testing.T) {
	defer failOnPanic(t)

	own, s := newShop(t), newShop(t) // the others release behind its back, which would halt the daemon
	st := s.releasing()
	rates := medians(own.releasing().with(many, own.passes(own.daemon(), daemon.JobCompensator, reservation.ReservationExpiry)),
		st.with(few, loop(s.oneByOne)), st.with(many, loop(s.batched)), st.with(few, s.withAsynq), st.with(few, s.withRiver))
	record(t, result{
		work: "Release throughput", unit: "/s", value: rates[0],
		does: "Fences first, checks the trigger and PostgreSQL's identity, enforces max_release, logs each unit.",
		limit: "CPU time in Redis, PostgreSQL and the daemon. Three pages are in flight, and one is fenced at a time. " +
			"It uses 50% more CPU than the batched loop, which cancels out the pipelining on two cores: PostgreSQL checks " +
			"the trigger, its own identity and max_release for each page, and the daemon validates and logs each unit.",
		beside: []reference{
			// This loop waits for round trips and the daemon for CPU time, so their ratio varies with the machine. Even the
			// batched loop is often only three times as fast.
			{name: "sequential loop", value: rates[1], want: bound{atLeast: 2}, does: "No fence: a late order oversells."},
			{
				name: "batched loop", value: rates[2], aim: bound{atLeast: 1.2}, want: bound{atLeast: 0.55},
				does: "Fences, but does not detect restores or corrupt data. No release limit or logging.",
			},
			{name: "asynq, 100 workers", value: rates[3], does: "A job per reservation, run at least once. No fence. A Redis failover can lose jobs."},
			{name: "River, 100 workers", value: rates[4], does: "A durable job per reservation, run at least once. No fence. Each purchase must write to PostgreSQL."},
		},
	})
}

func (s *shop) settling() stage {
	return stage{s, func(scope reservation.Scope, n int) []string {
		ids, users := s.reserve(scope, n, time.Millisecond, reservation.StatusEnqueued)
		s.order(scope, ids, users)
		return ids
	}, reservation.StatusOrderCreated}
}

func TestSettleToAnOrder(t *testing.T) {
	defer failOnPanic(t)

	s := newShop(t)
	st := s.settling()
	rates := medians(st.with(many, s.passes(s.daemon(), daemon.JobFencer, reservation.ReservationExpiry)),
		st.with(few, loop(s.oneByOne)), st.with(many, loop(s.batched)))
	record(t, result{
		work: "Confirmation throughput", unit: "/s", value: rates[0],
		does:  "Validates the reservation, and compares its bucket and user with the claim and order.",
		limit: "CPU time for reading and checking whole reservations, claims and orders.",
		beside: []reference{
			{name: "sequential loop", value: rates[1], want: bound{atLeast: 4}, does: "Trusts any order with that id."},
			{name: "batched loop", value: rates[2], aim: bound{atLeast: 1}, want: bound{atLeast: 0.65}, does: "The same, in batches of 1,000."},
		},
	})
}

func TestResend(t *testing.T) {
	defer failOnPanic(t)

	s := newShop(t)
	s.config.RocketMQ.SendRate, s.config.Scanner.SendGrace = 1e6, time.Millisecond
	st := stage{s, func(scope reservation.Scope, n int) []string {
		ids, _ := s.reserve(scope, n, time.Hour)
		return ids
	}, reservation.StatusEnqueued}
	d := s.daemon()
	bare := loop(func(scope reservation.Scope) { s.bareSends(scope, d.Sender) })
	st.with(2*many, bare)() // the broker's JVM compiles its hot path
	// The two are close, and the broker's speed varies. So they take many turns. In shorter ones, the
	// rate-limited start would outweigh the throughput.
	rates := mediansOf(7, st.with(many, s.passes(d, daemon.JobScanner, reservation.SendPending)), st.with(many, bare))
	record(t, result{
		work: "Resend throughput", unit: "/s", value: rates[0],
		does: "Trials of 20,000 messages. Checks for an order first. Messages are acknowledged individually, without the rocketmq.send_rate limit.",
		limit: "One broker request per message. In production, `rocketmq.send_rate` (5,000 per second by default). " +
			"Each trial also starts rate limited, until the daemon detects that Redis is quiet.",
		beside: []reference{{name: "minimal loop", value: rates[1], aim: bound{atLeast: 0.9}, want: bound{atLeast: 0.6}, does: "Records, sends and marks. Never queries PostgreSQL."}},
	})
}

func TestCostOfABacklog(t *testing.T) {
	defer failOnPanic(t)

	long(t)
	const backlog, drained = 1_000_000, 200_000
	s := newShop(t)
	st, d := s.releasing(), s.daemon()
	small := medians(st.with(1000, s.passes(d, daemon.JobCompensator, reservation.ReservationExpiry)))[0]
	scope := s.sale(1, backlog)
	ids := st.fill(scope, drained)
	s.copyDue(scope, ids[0], backlog-drained)
	large := perSecond(drained, func() {
		for s.members(scope, reservation.ReservationExpiry) > backlog-drained {
			must(d.Step(s.ctx, daemon.JobCompensator))
		}
	})
	s.wantStatus(scope, ids, reservation.StatusReleased)
	record(t, result{
		work: "Time per release, with 1,000,000 due", unit: "µs", value: 1e6 / large, does: "The first 200,000 are timed.",
		beside: []reference{{name: "with 1,000 due", value: 1e6 / small, want: bound{atMost: 1}, does: "One page, so nothing overlaps."}},
	})
}

// copyDue lengthens a backlog with n copies of a reservation, much faster than selling could.
// They are due last, and only take up room: a worker would find them malformed.
func (s *shop) copyDue(scope reservation.Scope, id string, n int) {
	keys := []string{reservation.DefaultKeyspace.Reservation(scope, id), reservation.DefaultKeyspace.Index(scope, reservation.ReservationExpiry)}
	time.Sleep(2 * time.Millisecond)
	for first := 0; first < n; first += 1000 {
		must(s.redis.Eval(s.ctx, `
			for i = tonumber(ARGV[1]), tonumber(ARGV[2]) do
			  redis.call('COPY', KEYS[1], KEYS[1] .. i)
			  redis.call('ZADD', KEYS[2], ARGV[3], ARGV[4] .. i)
			end
			return 0`, keys, first, min(first+1000, n)-1, time.Now().UnixMilli(), id).Result())
	}
}
