package bench

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/reservation"
)

const rebuiltSKUs = 200

func TestRebuild(t *testing.T) {
	defer failOnPanic(t)

	var small, large rebuildCost
	t.Run("10,000 orders", func(t *testing.T) {
		defer failOnPanic(t)

		small = measureRebuild(t, 10_000)
	})
	if small.seconds == 0 {
		return
	}
	record(t, result{
		work: "Rebuild of 200 SKUs with 10,000 orders", unit: "s", value: small.seconds,
		does: "From the start of `task approve` until every SKU sells again, minus the wait of fencer.settle. The queue is drained, and a daemon is running.",
	})
	t.Run("100,000 orders", func(t *testing.T) {
		defer failOnPanic(t)

		long(t)
		large = measureRebuild(t, 100_000)
		record(t, result{
			work: workRebuild, unit: "s", value: large.seconds, aim: bound{atMost: 14},
			limit: "CPU time. Redis runs one script for each order, on one thread. PostgreSQL and the command each need about as much in all, " +
				"to read the orders, audit their restores and verify them.",
			beside: []reference{{name: "with 10,000 orders", value: small.seconds, want: bound{atMost: 15}}},
		})
		record(t, result{work: "Peak memory of that rebuild", unit: "MiB", value: large.peakMiB, want: bound{atMost: 300}, does: "The command or the daemon, whichever is higher."})
	})
}

type rebuildCost struct{ seconds, peakMiB float64 }

func measureRebuild(t *testing.T, orders int) (cost rebuildCost) {
	t.Helper()
	const activity = "lost"
	s := newShop(t)
	s.config.Postgres.URL = stacktest.LoginURL(t, s.stack, s.config.Postgres.URL, "seckill_daemon", "seckill_operator")
	command := func(args ...string) *exec.Cmd {
		cmd := exec.CommandContext(s.ctx, stacktest.Program(t), args...)
		cmd.Dir, cmd.Env = t.TempDir(), s.environment()
		return cmd
	}
	file, scopes := s.saleFile(activity, rebuiltSKUs)
	check(command("sale", "create", "--file", file).Run())
	for _, scope := range scopes {
		s.sell(scope, orders/rebuiltSKUs)
	}
	must(s.db.Exec(s.ctx, `ANALYZE`))
	left := must(s.redis.HGet(s.ctx, reservation.DefaultKeyspace.Stock(scopes[0]), "available").Result())
	check(s.redis.FlushAll(s.ctx).Err())
	daemon := command("run") // not through launch, which allows no errors in the log
	check(daemon.Start())
	t.Cleanup(func() { _ = daemon.Wait() })
	s.await("the tasks", func() bool {
		return must(s.db.Exec(s.ctx, `SELECT FROM seckill.manual_task WHERE kind = 'config_missing'`)).RowsAffected() == rebuiltSKUs
	})

	var output bytes.Buffer
	approve := command("task", "approve", "--kind", "config_missing", "--activity", activity, "--reason", "flushed", "--yes")
	progress := bufio.NewScanner(io.TeeReader(must(approve.StderrPipe()), &output))
	began := time.Now()
	check(approve.Start())
	for progress.Scan() {
		t.Logf("%5.1f s  %s", time.Since(began).Seconds(), progress.Text())
		if strings.Contains(progress.Text(), "Step 7") { // rusage would include the memory of this process, which the child shares until its exec
			cost.peakMiB = max(peakMiB(approve.Process.Pid), peakMiB(daemon.Process.Pid))
		}
	}
	if err := approve.Wait(); err != nil || cost.peakMiB == 0 {
		t.Fatalf("%v\n%s", err, &output)
	}
	cost.seconds = (time.Since(began) - s.config.Fencer.Settle).Seconds()
	for _, scope := range scopes {
		got := fmt.Sprint(s.redis.HGet(s.ctx, reservation.DefaultKeyspace.Meta(scope), "state").Val(), " ", s.redis.HGet(s.ctx, reservation.DefaultKeyspace.Stock(scope), "available").Val())
		if got != "ACTIVE "+left {
			t.Fatalf("%s is %q, want %s units on sale", scope, got, left)
		}
	}
	s.measureTimeline(activity, orders)
	t.Logf("%+v", cost)
	return cost
}
