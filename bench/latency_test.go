package bench

import (
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// cpuTime reads the CPU clock of a process that must exist.
func cpuTime(pid int) time.Duration { return must(readCPUClock(pid)) }

// readCPUClock reads the clock that clock_getcpuclockid(3) returns for the process.
func readCPUClock(pid int) (time.Duration, error) {
	const schedulerClock = 2

	var t unix.Timespec
	err := unix.ClockGettime(int32(^pid<<3|schedulerClock), &t)

	return time.Duration(t.Nano()), err
}

// A trial is the purchases of a crowd during some work.
type trial struct {
	purchases        []purchase
	length, redisCPU time.Duration
	// competing is the share of the core that a competing process used, in percent.
	competing float64
}

func (t trial) milliseconds(q float64) float64 {
	return quantile(inEach(t.purchases, func(p purchase) float64 { return p.Took.Seconds() * 1000 }), q)
}

func (t trial) p99() float64 { return t.milliseconds(0.99) }

func (t trial) slowest() float64 { return t.milliseconds(1) }

func (t trial) purchaseRate() float64 { return float64(len(t.purchases)) / t.length.Seconds() }

// coreLoad is the percentage of Redis's core that Redis and a competing process used.
func (t trial) coreLoad() float64 { return 100*t.redisCPU.Seconds()/t.length.Seconds() + t.competing }

// fellBehind reports whether purchases piled up or were not made, so that the trials did not have the intended load.
func fellBehind(trials []trial, rate int) bool {
	const maxP99MS = 250

	return quantile(inEach(trials, trial.p99), 0.5) > maxP99MS || quantile(inEach(trials, trial.purchaseRate), 0.5) < 0.98*float64(rate)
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
	workP99         = "Purchase P99 during releases"
	gatewayBudgetMS = 40
	// These are ratios to the P99 of the baseline.
	targetP99Ratio = 1.5
	maxP99Ratio    = 6
)

// A scenario has the trials of one load. They take turns, so that a change in the machine's speed affects all alike.
type scenario struct {
	baselines []trial // no job of the daemon runs
	releases  []trial
	drains    []drain // one for each of releases
	river     []rivalTurn
}

// toleratedP99 is three times the baseline's P99, or 5 ms above it, as a ratio. For a baseline of 1 ms, it is 6.
func (sc scenario) toleratedP99() bound {
	const (
		ratio       = 3
		toleratedMS = 5
	)

	baseline := quantile(inEach(sc.baselines, trial.p99), 0.5)

	return bound{atMost: max(ratio, (baseline+toleratedMS)/baseline)}
}

// lenientP99 is the required ratio for a light load or a busy core: three times the tolerated one.
func (sc scenario) lenientP99() bound {
	// Above this load of Redis's core, even the daemon's least share makes purchases queue up.
	const saturatedPercent = 85

	if quantile(inEach(sc.baselines, trial.coreLoad), 0.5) > saturatedPercent {
		return bound{}
	}

	return bound{atMost: 3 * sc.toleratedP99().atMost}
}

// addLatencies adds the purchases' P99, with bounds on its ratio to the baseline, and the slowest purchase.
func (s *realShop) addLatencies(sc scenario, suffix string, aim, want bound) {
	const limit = "A purchase may wait behind the daemon's round trips, each of which occupies Redis for about a millisecond."

	baseline := medianOf("jobs paused", inEach(sc.baselines, trial.p99))
	baseline.aim = aim
	baseline.want = want

	p99s := inEach(sc.releases, trial.p99)
	s.add(result{work: workP99 + suffix, unit: "ms", value: quantile(p99s, 0.5), turns: p99s, limit: limit, beside: []reference{baseline}})
	s.add(result{
		work: "Slowest purchase" + suffix, unit: "ms", value: slices.Max(inEach(sc.releases, trial.slowest)),
		aim: bound{atMost: gatewayBudgetMS}, limit: limit,
	})
}
