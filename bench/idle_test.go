package bench

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/devstack"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
)

func TestIdle(t *testing.T) {
	long(t)
	t.Parallel()
	const work, unit = "Idle CPU with 1,000 buckets on ", "% of a core"
	const does = "The daemon's process over one minute, including quick reconciliation."
	single, clustered := idleShop(t, false), idleShop(t, true)
	pids := []int{single.start(), clustered.start()}
	percent := shareOfACore(pids...)
	record(t, result{
		work: work + "one Redis", unit: unit, value: percent[0], want: bound{atMost: 5}, does: does,
		limit: "Quick reconciliation and the probe job read every bucket. Each pass polls PostgreSQL for pauses and changed buckets, and Redis for non-empty indexes.",
	})
	record(t, result{
		work: work + "a cluster", unit: unit, value: percent[1], want: bound{atMost: 6}, does: does,
		limit: "The same, but a cluster needs one command per index.",
	})
	record(t, result{
		work: "Memory while idle", unit: "MiB", value: max(peakMiB(pids[0]), peakMiB(pids[1])), aim: bound{atMost: 60}, want: bound{atMost: 76}, does: "The higher peak of the two.",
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
