package bench

import (
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

// competeVariable makes this program a competing process. Its value is the share of a core to use, in percent.
const competeVariable = "BENCH_COMPETE_PERCENT"

// burnCPU uses a share of a core, in bursts about a millisecond apart, until the process is killed. Like a real
// workload, it catches up after it has had to wait.
func burnCPU(percent float64) {
	runtime.LockOSThread()
	pause := unix.NsecToTimespec(time.Millisecond.Nanoseconds())
	for began, before := time.Now(), cpuTime(os.Getpid()); ; {
		if used := cpuTime(os.Getpid()) - before; 100*used.Seconds() > percent*time.Since(began).Seconds() {
			_ = unix.Nanosleep(&pause, nil) // a signal only shortens the pause
		}
	}
}

// A competitor is a process that only uses CPU time.
type competitor struct {
	cmd   *exec.Cmd
	began time.Time
}

// compete starts a competitor in that place.
func (s *shop) compete(percent float64, on placement) competitor {
	cmd := on.helper(s.ctx, fmt.Sprintf("%s=%f", competeVariable, percent))
	check(cmd.Start())

	return competitor{cmd, time.Now()}
}

// stop returns the share of a core that the competitor used, in percent.
func (c competitor) stop() float64 {
	percent := 100 * cpuTime(c.cmd.Process.Pid).Seconds() / time.Since(c.began).Seconds()
	check(c.cmd.Process.Kill())
	_ = c.cmd.Wait() // it reports the kill
	return percent
}
