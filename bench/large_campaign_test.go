package bench

import (
	"flag"
	"fmt"
	"os/exec"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

var (
	campaignSKUs    = flag.Int("skus", 2000, "SKUs of the large campaign")
	campaignSeconds = flag.Int("rush-seconds", 48, "for how long buyers rush the large campaign")
)

const ordersPerSKU = 50

// largeCampaign returns a shop with one activity on sale, and its buckets.
func largeCampaign(t *testing.T, skus int) (*shop, []reservation.Scope) {
	t.Helper()

	s := newShop(t)
	s.config.Postgres.URL = stacktest.LoginURL(t, s.stack, s.config.Postgres.URL, "seckill_daemon", "seckill_operator")

	file, scopes := s.saleFile("campaign", skus)
	s.run(nil, "sale", "create", "--file", file)

	// No gateway sends here, which the sanity check of messages would take for a wrong topic.
	must(s.db.Exec(s.ctx, `UPDATE seckill.scope_allocation SET messages_seen_on = $1`, "topic "+s.config.RocketMQ.Topic+", key "+reservation.DefaultKey))

	return s, scopes
}

func TestLargeCampaign(t *testing.T) {
	defer failOnPanic(t)

	long(t)

	s, scopes := largeCampaign(t, *campaignSKUs)
	for _, scope := range scopes {
		s.sell(scope, ordersPerSKU)
	}

	must(s.db.Exec(s.ctx, `VACUUM ANALYZE`))

	s.measureCheck(scopes)
	s.measureDamagedOverview(scopes)
}

func (s *shop) measureCheck(scopes []reservation.Scope) {
	cpuSeconds := func(url string, args ...string) func() float64 {
		return func() float64 {
			cmd := exec.CommandContext(s.ctx, stacktest.Program(s.t), args...)
			cmd.Dir = s.t.TempDir()
			cmd.Env = append(s.environment(), "RECONCILER_POSTGRES_URL="+url)

			if output, err := cmd.CombinedOutput(); err != nil {
				s.t.Fatalf("%v: %v\n%s", args, err, output[max(0, len(output)-3000):])
			}

			return (cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Seconds()
		}
	}

	m := medians(
		cpuSeconds(s.db.Config().ConnString(), "check", "--cancelled", "none"),
		cpuSeconds(s.config.Postgres.URL, "reconcile", "--deep"),
	)
	record(s.t, result{
		work: "CPU time of `check` with " + figure(float64(len(scopes)), "SKUs"), unit: "s", value: m[0],
		does:   fmt.Sprintf("Each SKU has %d orders.", ordersPerSKU),
		beside: []reference{{name: "`reconcile --deep`", value: m[1], aim: bound{atMost: 1.5}, want: bound{atMost: 2.5}}},
	})
}

func (s *shop) measureDamagedOverview(scopes []reservation.Scope) {
	s.run(nil, "reconcile")
	s.stop(s.start())

	// The jobs would add their own CPU time, and resolve the staged tasks.
	must(s.db.Exec(s.ctx, `UPDATE seckill.job SET paused = true, paused_by = 'bench'`))

	healthy, _ := s.overviewCost("campaign")
	tasks := s.damage(scopes)
	damaged, peak := s.overviewCost("/tasks/group")

	work := "overview with " + figure(float64(tasks), "open tasks")
	record(s.t, result{
		work: "CPU time of the " + work, unit: "s", value: damaged,
		does:   fmt.Sprintf("The daemon's process, per load. Each of %s has %d orders and damaged counters.", figure(float64(len(scopes)), "SKUs"), ordersPerSKU),
		beside: []reference{{name: "the healthy campaign", value: healthy, aim: bound{atMost: 3}, want: bound{atMost: 6}}},
	})
	record(s.t, result{work: "Memory for the " + work, unit: "MiB", value: peak, want: bound{atMost: 256}, does: "The peak of that daemon."})
}

// overviewCost starts a daemon, and returns its CPU time for one load of the overview, which must have the text.
func (s *shop) overviewCost(text string) (seconds, mebibytes float64) {
	const loads = 5

	v := s.visitConsole()
	defer v.leave()

	pid := v.process.Process.Pid
	v.secondsFor("/", text) // the first load also reads the registry

	before := cpuTime(pid)
	for range loads {
		v.secondsFor("/", text)
	}

	return (cpuTime(pid) - before).Seconds() / loads, peakMiB(pid)
}

// damage breaks the counters of every bucket, and opens 13 tasks for every 4 buckets. It returns their number.
func (s *shop) damage(scopes []reservation.Scope) int64 {
	pipe := s.redis.Pipeline()
	tags := make([]string, len(scopes))

	for i, scope := range scopes {
		pipe.HIncrBy(s.ctx, reservation.DefaultKeyspace.Stock(scope), "available", 3)
		tags[i] = scope.Tag()
	}

	must(pipe.Exec(s.ctx))

	return must(s.db.Exec(s.ctx, `
		INSERT INTO seckill.manual_task (kind, scope, cause, count)
		SELECT kind, tag, '', 1 FROM unnest($1::text[]) WITH ORDINALITY AS s (tag, i),
			(VALUES ('invariant_broken', 1), ('orphan_member', 1), ('order_missing', 1), ('oversold', 4)) AS k (kind, every)
		WHERE i % every = 0`, tags)).RowsAffected()
}

func TestLargeCampaignMarking(t *testing.T) {
	defer failOnPanic(t)

	long(t)

	many := *campaignSKUs
	few := many / 10

	var tenth, whole float64

	// Each shop ends with its subtest, so that its daemon does not disturb the next.
	t.Run("tenth", func(t *testing.T) { tenth = markingDelay(t, few) })
	t.Run("whole", func(t *testing.T) { whole = markingDelay(t, many) })

	if tenth == 0 || whole == 0 {
		return
	}

	record(t, result{
		work: "Time until an order is marked in Redis, with " + figure(float64(many), "SKUs"), unit: "s", value: whole,
		does:   fmt.Sprintf("P95 from the purchase, over %d s at 1,000 purchases per second. The consumer does not mark Redis.", *campaignSeconds),
		limit:  "`fencer.first_look` and `fencer.every`. Each bucket with a new order costs a script call, within `redis.busy_percent`.",
		beside: []reference{{name: "with " + figure(float64(few), "SKUs"), value: tenth, aim: bound{atMost: 1.5}, want: bound{atMost: 4}}},
	})
}

func markingDelay(t *testing.T, skus int) (seconds float64) {
	t.Helper()

	defer failOnPanic(t)

	s, scopes := largeCampaign(t, skus)
	must(s.db.Exec(s.ctx, `ANALYZE`))

	pid := s.start()
	defer s.stop(pid)

	bought := s.rushCampaign(scopes)

	s.await("the last marks", func() bool {
		time.Sleep(500 * time.Millisecond) // each look costs Redis a command for every bucket

		pipe := s.redis.Pipeline()
		for _, scope := range scopes {
			pipe.Exists(s.ctx, reservation.DefaultKeyspace.Index(scope, reservation.ReservationExpiry))
		}

		var undecided int64
		for _, cmd := range must(pipe.Exec(s.ctx)) {
			undecided += cmd.(*redis.IntCmd).Val()
		}

		return undecided == 0
	})

	return quantile(s.markingDelays(bought), 0.95)
}

// rushCampaign buys the SKUs in turn, 1,000 times a second. Each purchase gets its order in PostgreSQL at once.
func (s *shop) rushCampaign(scopes []reservation.Scope) (bought []reservation.Ref) {
	const (
		perTick = 50
		tick    = 50 * time.Millisecond
	)

	began := time.Now()

	for turn := range *campaignSeconds * int(time.Second/tick) {
		time.Sleep(time.Until(began.Add(time.Duration(turn) * tick)))

		var ids, users, skus []string

		batch := s.scripts.Batch()

		for range perTick {
			scope := scopes[len(bought)%len(scopes)]
			r := s.request(scope, time.Hour/4)
			batch.Reserve(scope, r)
			batch.Transition(scope, lua.TransitionArgs{ReservationID: r.ReservationID, Target: reservation.StatusEnqueued})

			ids = append(ids, r.ReservationID)
			users = append(users, r.UserID)
			skus = append(skus, scope.SKUID)
			bought = append(bought, reservation.Ref{Scope: scope, ID: r.ReservationID})
		}

		check(batch.Run(s.ctx))
		must(s.db.Exec(s.ctx, `
			WITH orders AS (
				INSERT INTO shop.orders (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id)
				SELECT 'o-' || id, id, buyer, 'campaign', sku, 1, 0, buyer FROM unnest($1::text[], $2::text[], $3::text[]) AS t (id, buyer, sku) RETURNING sku_id)
			UPDATE shop.stock SET sold = sold + n FROM (SELECT sku_id, count(*) FROM orders GROUP BY 1) AS o (sku, n)
			WHERE (activity_id, sku_id) = ('campaign', sku)`, ids, users, skus))
	}

	s.t.Logf("%.0f purchases per second", float64(len(bought))/time.Since(began).Seconds())

	return bought
}

// markingDelays returns the seconds from each purchase to its mark.
func (s *shop) markingDelays(bought []reservation.Ref) (seconds []float64) {
	pipe := s.redis.Pipeline()
	for _, ref := range bought {
		pipe.HGetAll(s.ctx, reservation.DefaultKeyspace.Reservation(ref.Scope, ref.ID))
	}

	for _, cmd := range must(pipe.Exec(s.ctx)) {
		fields := cmd.(*redis.MapStringStringCmd).Val()
		if fields["status"] != string(reservation.StatusOrderCreated) {
			s.t.Fatalf("a reservation with an order is %s", fields["status"])
		}

		waitedMS := numberAfter(``, fields["updated_at_ms"]) - numberAfter(``, fields["reserved_at_ms"])
		seconds = append(seconds, waitedMS/1000)
	}

	return seconds
}
