//go:build bench

package client_test

import (
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/dev/devstack/benchpage"
)

// measured is a row of the table.
type measured struct {
	name    string
	elapsed time.Duration
	tally
	spent
	truth

	replicas bool
	lag      int64 // the most bytes that a replica was behind
	story    string
}

// spent is what a row cost.
type spent struct {
	cpu      map[string]time.Duration // of each living server, by address
	waited   time.Duration            // for a connection
	timeouts float64                  // attempts that exceeded their budget
}

func (r *row) meter() spent {
	r.t.Helper()
	m := spent{cpu: map[string]time.Duration{}, waited: poolWait(r.redis), timeouts: value(r.t, r.g, "seckill_redis_timeout_total")}
	for _, addr := range r.addrs {
		info := r.info(addr, "cpu")
		for _, key := range []string{"used_cpu_sys", "used_cpu_user"} {
			if seconds, err := strconv.ParseFloat(info[key], 64); err == nil {
				m.cpu[addr] += time.Duration(seconds * float64(time.Second))
			}
		}
	}
	return m
}

// since returns the cost since before. A server that has died meanwhile is left out.
func (m spent) since(before spent) spent {
	out := spent{cpu: map[string]time.Duration{}, waited: m.waited - before.waited, timeouts: m.timeouts - before.timeouts}
	for addr, used := range m.cpu {
		out.cpu[addr] = used - before.cpu[addr]
	}
	return out
}

func poolWait(rdb redis.UniversalClient) time.Duration {
	stats := rdb.PoolStats()
	wait := stats.WaitDurationNs
	if p := stats.PipelineStats; p != nil {
		wait += p.WaitDurationNs
	}
	return time.Duration(wait)
}

// watchLag compares the offsets of masters and replicas until the returned function is called.
// A replica is asked before its master, so the lag is overestimated.
func (r *row) watchLag() (most func() int64) {
	if r.nodes == nil {
		return func() int64 { return 0 }
	}
	stop := make(chan struct{})
	var wg sync.WaitGroup
	var lag int64
	wg.Go(func() {
		ticker := time.NewTicker(100 * time.Millisecond)
		defer ticker.Stop()
		for {
			select {
			case <-stop:
				return
			case <-ticker.C:
				lag = max(lag, r.lagNow())
			}
		}
	})
	return func() int64 { close(stop); wg.Wait(); return lag }
}

func (r *row) lagNow() int64 {
	offset := func(info map[string]string, key string) int64 {
		n, err := strconv.ParseInt(info[key], 10, 64)
		if err != nil {
			return -1
		}
		return n
	}
	behind := map[string]int64{} // the slowest replica's offset, by its master's port
	ports := map[string]string{} // addresses of masters
	for _, addr := range r.addrs {
		info := r.info(addr, "replication")
		switch {
		case info["role"] == "slave" && info["master_link_status"] == "up":
			at, seen := offset(info, "slave_repl_offset"), behind[info["master_port"]]
			if seen == 0 || at < seen {
				behind[info["master_port"]] = at
			}
		case info["role"] == "master":
			_, port, _ := strings.Cut(addr, ":")
			ports[port] = addr
		}
	}
	var most int64
	for port, at := range behind {
		if addr := ports[port]; addr != "" && at >= 0 {
			most = max(most, offset(r.info(addr, "replication"), "master_repl_offset")-at)
		}
	}
	return most
}

// judge asserts what must hold under every load. Units and reservations agree, and no user has two.
// Every accepted reservation exists, unless a failover lost it.
func (m measured) judge(t *testing.T, loses bool) {
	t.Helper()
	if len(m.broken) > 0 || m.untold > 0 {
		t.Errorf("%s: %d reservations that nobody was told of; %s", m.name, m.untold, strings.Join(m.broken, "; "))
	}
	if m.duplicates > 0 {
		t.Errorf("%s: %d users with two reservations", m.name, m.duplicates)
	}
	if len(m.lost) > 0 && !loses {
		t.Errorf("%s: %d accepted reservations are gone", m.name, len(m.lost))
	}
}

func (m measured) calls() float64 { return float64(len(m.took)) }

// perSecond is the rate of answers. SYSTEM_BUSY does not count as one.
func (m measured) perSecond() float64 {
	return float64(len(m.took)-m.busy-m.unknown) / m.elapsed.Seconds()
}

// percentile is in milliseconds, over all calls.
func (m measured) percentile(percent float64) float64 {
	return float64(benchpage.Percentile(m.took, percent).Microseconds()) / 1000
}

// cpuPerCall is in microseconds, summed over all servers.
func (m measured) cpuPerCall() float64 {
	var sum time.Duration
	for _, used := range m.cpu {
		sum += used
	}
	return float64(sum.Microseconds()) / m.calls()
}

func (m measured) line() string {
	percent := func(v float64) string { return fmt.Sprintf("%.2f %%", 100*v/m.calls()) }
	lag, invariant := "–", "holds"
	if m.replicas {
		lag = strconv.FormatInt(m.lag, 10)
	}
	if len(m.broken) > 0 || m.untold > 0 {
		invariant = "BROKEN"
	}
	return fmt.Sprintf("| %s | %.0f | %.2f | %.2f | %.2f | %.2f | %d | %d (%d) | %s | %s | %s | %.3f | %.1f | %s | %s | %d | %d |",
		m.name, m.perSecond(), m.percentile(50), m.percentile(95), m.percentile(99), m.percentile(99.9),
		m.accepted, m.soldOut, m.local, percent(m.timeouts), percent(float64(m.unknown)), percent(float64(m.busy)),
		float64(m.waited.Microseconds())/1000/m.calls(), m.cpuPerCall(), lag, invariant, m.duplicates, len(m.lost))
}
