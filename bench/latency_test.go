package bench

import (
	"fmt"
	"os"
	"slices"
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
	// competing is the share of the core that a competing process used, in percent.
	competing float64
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

// coreLoad is the CPU time of Redis, this process and any competing one, in percent of one core.
func (t trial) coreLoad() float64 {
	return 100*(t.whole.redis+t.whole.generator).Seconds()/t.whole.wall.Seconds() + t.competing
}

// inEach returns a figure of each trial.
func inEach[T any](trials []T, figure func(T) float64) []float64 {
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
		limit: "The core that Redis shares with the load generator and the proxy. A purchase may also wait behind the daemon's round trips, " +
			"each of which occupies Redis for about a millisecond. If the buyers leave almost nothing of the core, even the daemon's least share " +
			"makes them queue up: compare the rows at 400 purchases per second. The busy loop shows how much the machine adds without any command of the daemon.",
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
		work: "Load on the core of Redis and the buyers", unit: "%", does: "CPU time of Redis, the load generator, the proxy and any competing process during releases.",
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

// A scenario has the trials of one load. They take turns, so that a change in the machine's speed affects all alike.
type scenario struct {
	baselines []trial // no job of the daemon runs
	// In the controls, a busy loop runs in place of the daemon. They show what the machine does to purchases when
	// anything else runs, even if Redis gets no more commands.
	controls []trial
	releases []trial
}

// Above this load of Redis's core, even the daemon's least share makes purchases queue up.
const saturatedPercent = 85

// rows compares the purchases during releases with the baseline and the control.
func (sc scenario) rows(suffix string) (rows []result) {
	for _, p := range purchaseRows {
		row, baseline, control := p.of(sc.releases), p.of(sc.baselines), p.of(sc.controls)
		row.beside = []reference{
			{name: "baseline without releases", value: baseline.value, turns: baseline.turns},
			{name: "control: a busy loop in place of the daemon", value: control.value, turns: control.turns},
		}
		if row.work == workP99 {
			const toleratedMS = 5
			target := max(3, (baseline.value+toleratedMS)/baseline.value)
			row.beside[0].aim = bound{atMost: target}
			if quantile(inEach(sc.baselines, trial.coreLoad), 0.5) <= saturatedPercent {
				row.beside[0].want = bound{atMost: 3 * target}
			}
			row.beside[0].does = "The daemon's jobs are paused. The target is three times the baseline, or 5 ms above it. " +
				fmt.Sprintf("Nothing is required if the baseline uses over %d%% of the core.", saturatedPercent)
			row.beside[1].does = "It lacks the proxy's work for the daemon, which runs on Redis's core."
		}
		row.work += suffix
		rows = append(rows, row)
	}
	return rows
}
