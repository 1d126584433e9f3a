package bench

import (
	"os/exec"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
)

func TestIdle(t *testing.T) {
	defer failOnPanic(t)

	long(t)
	const work, unit = "Idle CPU with 1,000 buckets on ", "% of a core"
	const does = "The daemon's process over one minute, including quick reconciliation."
	single, clustered := idleShop(t, false), idleShop(t, true)
	pids := []int{single.start(), clustered.start()}
	percent := shareOfACore(pids...)
	record(t, result{
		work: work + "one Redis", unit: unit, value: percent[0], aim: bound{atMost: 5}, does: does,
		limit: "Quick reconciliation and the probe job read every bucket. Each pass polls PostgreSQL for pauses and changed buckets, and Redis for non-empty indexes.",
	})
	record(t, result{
		work: work + "a cluster", unit: unit, value: percent[1], aim: bound{atMost: 6}, does: does,
		limit: "The same, but a cluster needs one command per index.",
	})
	record(t, result{
		work: "Memory while idle", unit: "MiB", value: max(peakMiB(pids[0]), peakMiB(pids[1])), aim: bound{atMost: 60}, want: bound{atMost: 90}, does: "The higher peak of the two.",
		limit: "About 35 MiB is the mapped binary, which the kernel can reclaim. The heap peaks when quick reconciliation stores its report.",
	})
}

func idleShop(t *testing.T, clustered bool) *shop {
	t.Helper()
	s := newShop(t)
	if clustered {
		s.useRedis(stacktest.Own(t, devstack.Options{Cluster: true}).Cluster().Addrs()...)
	}
	s.thousandScopes()
	return s
}

// TestClosedSales counts what sales that are over cost Redis. It takes little CPU time.
func TestClosedSales(t *testing.T) {
	defer failOnPanic(t)

	long(t)
	plain, reselling := closedShop(t), closedShop(t)
	plain.start()
	reselling.start(resellingOn)
	time.Sleep(time.Minute) // the first run of a job reads more
	before := []float64{plain.redisCommands(), reselling.redisCommands()}
	const minutes = 2
	time.Sleep(minutes * time.Minute)
	record(t, result{
		work: "Redis commands per minute for 20 closed SKUs", value: (plain.redisCommands() - before[0]) / minutes,
		aim: bound{atMost: 2000}, want: bound{atMost: 2600},
		does: "Each has one bucket and 100 orders, of which 10 are cancelled. Nothing is undecided. Includes the commands inside scripts.",
		limit: "Each bucket's authority record is checked every 5 s, and the workers poll the indexes. " +
			"The status summary reads each bucket once a minute, or every 5 s with a notification channel. " +
			"A cluster needs several times as many commands, since each can name only one bucket.",
	})
	record(t, result{
		work: "Redis commands per minute for 20 closed SKUs, with `returns.enabled`", value: (reselling.redisCommands() - before[1]) / minutes,
		aim: bound{atMost: 2000}, want: bound{atMost: 2600},
	})
}

func closedShop(t *testing.T) *shop {
	t.Helper()
	s := newShop(t)
	s.config.Postgres.URL = stacktest.LoginURL(t, s.stack, s.config.Postgres.URL, "seckill_daemon", "seckill_operator")
	file, scopes := s.saleFile("closed", 20)
	s.run(nil, "sale", "create", "--file", file)
	for _, scope := range scopes {
		s.sell(scope, 100)
	}
	must(s.db.Exec(s.ctx, `
		UPDATE shop.orders SET status = 'CANCELLED' WHERE user_id LIKE '%0';
		UPDATE shop.stock SET sold = sold - 10`))
	s.run(nil, "sale", "close", "--activity", "closed", "--yes")
	return s
}

// run runs the program, which must exit with 0.
func (s *shop) run(settings []string, args ...string) {
	cmd := exec.CommandContext(s.ctx, stacktest.Program(s.t), args...)
	cmd.Dir, cmd.Env = s.t.TempDir(), s.environment(settings...)
	if output, err := cmd.CombinedOutput(); err != nil {
		s.t.Fatalf("%v: %v\n%s", args, err, output[max(0, len(output)-3000):])
	}
}

func (s *shop) redisCommands() float64 {
	return numberAfter(`total_commands_processed:`, must(s.redis.Info(s.ctx, "stats").Result()))
}

// shareOfACore is the percentage that each process uses in the next minute. Every job but the nightly ones runs in it.
func shareOfACore(pids ...int) []float64 {
	percent := make([]float64, len(pids))
	for i, pid := range pids {
		percent[i] = cpuTime(pid).Seconds()
	}
	time.Sleep(time.Minute)
	for i, pid := range pids {
		percent[i] = 100 * (cpuTime(pid).Seconds() - percent[i]) / 60
	}
	return percent
}
