package bench

import (
	"fmt"
	"os"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/seckill/reconciler/internal/devstack"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
)

func TestIdle(t *testing.T) {
	long(t)
	const work, unit = "Idle with 1,000 scopes on ", "% of a core"
	var memory float64
	t.Run("as the package starts it", func(t *testing.T) {
		const does = "The daemon's process over one minute, with its quick comparison, and with the timer slack of the package's systemd unit."
		single, clustered := idleShop(t, false), idleShop(t, true)
		pids := []int{single.startWithSlack(), clustered.startWithSlack()}
		percent := shareOfACore(pids...)
		record(t, result{
			work: work + "one Redis", unit: unit, value: percent[0], want: bound{atMost: 1}, does: does,
			limit: "The quick comparison and the probe read every scope. Each pass asks PostgreSQL for pauses and changed scopes, and Redis for writes. " +
				"After a write it looks for empty indexes.",
		})
		record(t, result{
			work: work + "a cluster", unit: unit, value: percent[1], want: bound{atMost: 1}, does: does,
			limit: "The same, but a cluster needs one command for each index. That costs more if others write to the nodes all the time.",
		})
		memory = max(peakMiB(pids[0]), peakMiB(pids[1]))
	})
	t.Run("from a shell", func(t *testing.T) {
		pid := idleShop(t, true).start()
		record(t, result{
			work: "The same without timer slack", unit: unit, value: shareOfACore(pid)[0], does: "On a cluster, as started from a shell or in a container.",
			limit: "Go's monitor thread wakes every few dozen microseconds while anything runs.",
		})
		memory = max(memory, peakMiB(pid))
	})
	record(t, result{
		work: "Memory while idle", unit: "MiB", value: memory, want: bound{atMost: 60}, does: "The highest peak of the three.",
		limit: "About 35 MiB are pages of the program file, which the kernel can drop. The heap peaks when the quick comparison stores its report.",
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

// startWithSlack is start with the TimerSlackNSec of the systemd unit. A process inherits it from the thread that starts it.
func (s *shop) startWithSlack() (pid int) {
	setting := regexp.MustCompile(`(?m)^TimerSlackNSec=(.*)$`).FindSubmatch(must(os.ReadFile("../deploy/systemd/reconciler.service")))[1]
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	check(unix.Prctl(unix.PR_SET_TIMERSLACK, uintptr(must(time.ParseDuration(string(setting)))), 0, 0, 0))
	defer func() { check(unix.Prctl(unix.PR_SET_TIMERSLACK, 0, 0, 0, 0)) }() // 0 restores the default
	return s.start()
}

// shareOfACore is the percentage that each process uses in the next minute. Every job but the nightly ones runs in it.
func shareOfACore(pids ...int) []float64 {
	percent := make([]float64, len(pids))
	for i, pid := range pids {
		percent[i] = cpuSeconds(pid)
	}
	time.Sleep(time.Minute)
	for i, pid := range pids {
		percent[i] = 100 * (cpuSeconds(pid) - percent[i]) / 60
	}
	return percent
}

// cpuSeconds is the processor time that a process has used.
func cpuSeconds(pid int) float64 {
	_, stat, _ := strings.Cut(string(must(os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)))), ") ")
	fields := strings.Fields(stat)
	return float64(must(strconv.Atoi(fields[11]))+must(strconv.Atoi(fields[12]))) / 100 // user and system ticks
}
