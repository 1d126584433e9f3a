package bench

import (
	"fmt"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// A span is a period, and the CPU time that Redis and the load generator used in it.
type span struct{ wall, redis, generator time.Duration }

// A stopwatch measures spans.
type stopwatch struct{ redisPID, generatorPID int }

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
	purchases []purchase
	whole     span
	// competing is the share of the core that a competing process used, in percent.
	competing float64
}

func (t trial) milliseconds(q float64, part func(purchase) time.Duration) float64 {
	values := make([]float64, len(t.purchases))
	for i, p := range t.purchases {
		values[i] = part(p).Seconds() * 1000
	}
	return quantile(values, q)
}

func (t trial) p99() float64 {
	return t.milliseconds(0.99, func(p purchase) time.Duration { return p.Took })
}

func (t trial) purchaseRate() float64 { return float64(len(t.purchases)) / t.whole.wall.Seconds() }

func (t trial) slowest() float64 {
	return t.milliseconds(1, func(p purchase) time.Duration { return p.Took })
}

// mostRedisTime bounds how long any purchase waited for Redis to run commands, whoever sent them.
func (t trial) mostRedisTime() float64 {
	return t.milliseconds(1, func(p purchase) time.Duration { return p.RedisCPU })
}

// redisShare, generatorShare and coreLoad are in percent of one core.
func (t trial) redisShare() float64 { return 100 * t.whole.redis.Seconds() / t.whole.wall.Seconds() }

func (t trial) generatorShare() float64 {
	return 100 * t.whole.generator.Seconds() / t.whole.wall.Seconds()
}

func (t trial) coreLoad() float64 { return t.redisShare() + t.competing }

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
	pausedJobs      = "The daemon's jobs are paused."
	maxP99Ratio     = 3 // to the baseline
	gatewayBudgetMS = 40
)

// A purchaseRow is a figure of the purchases during releases.
type purchaseRow struct {
	result
	figure func(trial) float64
	worst  bool // it shows the worst trial instead of the median
}

var purchaseRows = []purchaseRow{
	{
		figure: trial.p99,
		work:   workP99, unit: "ms",
		does: "From the call until its reply, as the load generator sees it.",
		limit: "A purchase may wait behind the daemon's round trips, each of which occupies Redis for about a millisecond. " +
			"The busy loop shows how much the machine adds without any command of the daemon.",
	},
	{
		figure: trial.slowest, worst: true,
		work: "Slowest purchase during releases", unit: "ms", aim: bound{atMost: gatewayBudgetMS},
		does:  "The worst of the three trials. The target is the gateway's budget.",
		limit: "As for the P99. The next row shows how much of it Redis's work can explain.",
	},
	{
		figure: trial.mostRedisTime, worst: true,
		work: "Most Redis CPU time during one purchase", unit: "ms", aim: bound{atMost: gatewayBudgetMS},
		does:  "The worst of the three trials. It is an upper bound on the wait for the daemon's commands.",
		limit: "It also counts the other buyers' commands, and Redis's work while the reply waits for the load generator.",
	},
	{figure: trial.redisShare, work: "Redis's own share of its core", unit: "%"},
	{
		figure: trial.generatorShare,
		work:   "CPU time of the load generator", unit: "% of a core", does: "It has its own core.",
	},
	{figure: trial.purchaseRate, work: "Purchases generated", unit: "/s"},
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
	drains   []drain // one for each of releases
	river    []rivalTurn
}

// Above this load of Redis's core, even the daemon's least share makes purchases queue up.
const saturatedPercent = 85

// rows compares the purchases during releases with the baseline, the control and River.
func (sc scenario) rows(suffix string) (rows []result) {
	river := sc.riverTrials()

	for _, p := range purchaseRows {
		baseline := p.reference("baseline without releases", sc.baselines)

		if p.work == workP99 {
			baseline.aim = p99Target(baseline)
			baseline.does = pausedJobs + " The target is three times the baseline, or 5 ms above it. " +
				fmt.Sprintf("Nothing is required if the baseline uses over %d%% of the core.", saturatedPercent)

			if quantile(inEach(sc.baselines, trial.coreLoad), 0.5) <= saturatedPercent {
				baseline.want = bound{atMost: 3 * baseline.aim.atMost}
			}
		}

		row := p.of(sc.releases)
		row.work += suffix
		row.beside = []reference{baseline, p.reference("control: a busy loop in place of the daemon", sc.controls)}

		if len(river) > 0 {
			row.beside = append(row.beside, p.reference("with "+riverName, river))
		}

		rows = append(rows, row)
	}

	return rows
}

func (p purchaseRow) reference(name string, trials []trial) reference {
	r := p.of(trials)

	return reference{name: name, value: r.value, turns: r.turns}
}

func p99Target(baseline reference) bound {
	const toleratedMS = 5

	return bound{atMost: max(maxP99Ratio, (baseline.value+toleratedMS)/baseline.value)}
}
