package bench

import (
	"os"
	"os/exec"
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
	check(unix.ClockGettime(int32(^pid<<3|schedulerClock), &t)) //nolint:gosec // a process id has at most 22 bits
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

// The rows about purchases during releases.
const (
	workP99       = "Purchase P99 latency during releases"
	workSlowest   = "Slowest purchase during releases"
	workRedisTime = "Most Redis CPU time during one purchase"
	workCoreLoad  = "Load on the core of Redis and the buyers"
)

const gatewayBudgetMS = 40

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
	for work, figure := range map[string]func(trial) float64{
		workP99: trial.p99, workSlowest: trial.slowest, workRedisTime: trial.mostRedisTime, workCoreLoad: trial.coreLoad,
	} {
		rows[work] = []reference{
			medianOf("baseline without releases", inEach(alone, figure)),
			medianOf("control: a busy loop in place of the daemon", inEach(besideLoop, figure)),
		}
	}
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

// addPurchases reports what buyers experienced during releases.
func (s *realShop) addPurchases(trials []trial) {
	add := func(r result, figure func(trial) float64) {
		r.turns = inEach(trials, figure)
		r.value = quantile(r.turns, 0.5)
		s.add(r)
	}
	add(result{
		work: workP99, unit: "ms",
		does: "Redis, the proxy and the buyers use half of the cores; everything else uses the other half.",
		limit: "The core that Redis shares with the load generator and the proxy. When it saturates, purchases queue up, " +
			"and the daemon backs off. The busy loop shows how much the machine adds without any command of the daemon.",
	}, trial.p99)
	add(result{work: workSlowest, unit: "ms", aim: bound{atMost: gatewayBudgetMS}, does: "The target is the gateway's budget."}, trial.slowest)
	add(result{
		work: workRedisTime, unit: "ms", aim: bound{atMost: gatewayBudgetMS},
		does: "For all clients, so it bounds the wait for the daemon's commands. It excludes the load generator's CPU time and waits for the core.",
	}, trial.mostRedisTime)
	add(result{work: workCoreLoad, unit: "%", does: "CPU time of Redis, the load generator and the proxy during releases."}, trial.coreLoad)
}
