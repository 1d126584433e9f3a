package bench

import (
	"os"
	"os/exec"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A span is a period, and the CPU time that Redis and this process used in it. They share a core, so the rest is
// idle time or time that the host took away.
type span struct{ wall, redis, generator time.Duration }

// A stopwatch measures spans.
type stopwatch struct{ redisPID, generatorPID int }

func (s *shop) stopwatch() stopwatch { return stopwatch{s.stack.Redis().PID(), os.Getpid()} }

func (w stopwatch) time(work func()) span {
	redis, generator, began := cpuTime(w.redisPID), cpuTime(w.generatorPID), time.Now()
	work()
	return span{wall: time.Since(began), redis: cpuTime(w.redisPID) - redis, generator: cpuTime(w.generatorPID) - generator}
}

// cpuTime reads the clock that clock_getcpuclockid(3) returns for the process.
func cpuTime(pid int) time.Duration {
	const schedulerClock = 2
	var t unix.Timespec
	check(unix.ClockGettime(int32(^pid<<3|schedulerClock), &t))
	return time.Duration(t.Nano())
}

// A trial is the purchases of a crowd during some work.
type trial struct {
	purchases []span
	whole     span
}

func (t trial) milliseconds(q float64, part func(span) time.Duration) float64 {
	values := make([]float64, len(t.purchases))
	for i, purchase := range t.purchases {
		values[i] = part(purchase).Seconds() * 1000
	}
	return quantile(values, q)
}

func (t trial) p99() float64 {
	return t.milliseconds(0.99, func(s span) time.Duration { return s.wall })
}

func (t trial) slowest() float64 {
	return t.milliseconds(1, func(s span) time.Duration { return s.wall })
}

// mostRedisTime bounds how long any purchase waited for Redis to run commands, whoever sent them.
func (t trial) mostRedisTime() float64 {
	return t.milliseconds(1, func(s span) time.Duration { return s.redis })
}

// coreLoad is the CPU time of Redis and this process, in percent of one core.
func (t trial) coreLoad() float64 {
	return 100 * (t.whole.redis + t.whole.generator).Seconds() / t.whole.wall.Seconds()
}

// inEach returns a figure of each trial.
func inEach(trials []trial, figure func(trial) float64) []float64 {
	values := make([]float64, len(trials))
	for i, t := range trials {
		values[i] = figure(t)
	}
	return values
}

const (
	workP99         = "Purchase P99 latency during releases"
	gatewayBudgetMS = 40
)

// A purchaseRow is a figure of the purchases during releases.
type purchaseRow struct {
	result
	figure func(trial) float64
	worst  bool // it shows the worst trial instead of the median
}

var purchaseRows = []purchaseRow{
	{figure: trial.p99, result: result{
		work: workP99, unit: "ms",
		does: "Redis, the proxy and the buyers use half of the cores; everything else uses the other half.",
		limit: "The core that Redis shares with the load generator and the proxy. It is half busy without releases. A purchase may also wait behind " +
			"the daemon's round trips, each of which occupies Redis for about a millisecond. A smaller `redis.busy_percent` does not reliably lower the P99. " +
			"The busy loop shows how much the machine adds without any command of the daemon.",
	}},
	{figure: trial.slowest, worst: true, result: result{
		work: "Slowest purchase during releases", unit: "ms", aim: bound{atMost: gatewayBudgetMS},
		does:  "The worst of the three trials. The target is the gateway's budget.",
		limit: "As for the P99. The next row shows how much of it Redis's work can explain.",
	}},
	{figure: trial.mostRedisTime, worst: true, result: result{
		work: "Most Redis CPU time during one purchase", unit: "ms", aim: bound{atMost: gatewayBudgetMS},
		does:  "The worst of the three trials. It is an upper bound on the wait for the daemon's commands.",
		limit: "It also counts the other buyers' commands, and Redis's work while the reply waits for the load generator.",
	}},
	{figure: trial.coreLoad, result: result{
		work: "Load on the core of Redis and the buyers", unit: "%", does: "CPU time of Redis, the load generator and the proxy during releases.",
	}},
}

func (p purchaseRow) of(trials []trial) result {
	r := p.result
	r.turns = inEach(trials, p.figure)
	r.value = quantile(r.turns, 0.5)
	if p.worst {
		r.value = slices.Max(r.turns)
	}
	return r
}

// purchaseControls measures purchases without a daemon: on an idle machine, and while the other cores are busy.
// The second shows what the machine does to purchases when anything else runs, even if Redis gets no more commands.
func purchaseControls(crowd func() *crowd, place func(pid int)) map[string][]reference {
	wait := func() { time.Sleep(4 * time.Second) }
	var alone, besideLoop []trial
	for range turns {
		alone = append(alone, crowd().buyDuring(wait))
		c := crowd()
		stop := c.startBusyLoop(place)
		besideLoop = append(besideLoop, c.buyDuring(wait))
		stop()
	}
	rows := map[string][]reference{}
	for _, r := range purchaseRows {
		baseline, control := r.of(alone), r.of(besideLoop)
		rows[r.work] = []reference{
			{name: "baseline without releases", value: baseline.value, turns: baseline.turns},
			{name: "control: a busy loop in place of the daemon", value: control.value, turns: control.turns},
		}
	}
	rows[workP99][1].does = "Four seconds per trial. It lacks the proxy's work for the daemon, which runs on Redis's core."
	rows[workP99][0].aim = bound{atMost: 3}
	return rows
}

func (s *shop) startBusyLoop(place func(pid int)) (stop func()) {
	loop := exec.CommandContext(s.ctx, "sh", "-c", "while :; do :; done")
	loop.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	check(loop.Start())
	place(loop.Process.Pid)
	return func() {
		check(loop.Process.Kill())
		_ = loop.Wait() // it reports the kill
	}
}
