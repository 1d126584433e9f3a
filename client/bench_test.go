//go:build bench

package client_test

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/benchpage"
	"github.com/seckill/reconciler/internal/dev/devstack/faultproxy"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/reservation"
)

var (
	benchRequests = flag.Int("requests", 40_000, "of each row, at least 2000 for its P99.9")
	benchWorkers  = flag.Int("workers", 32, "requests at once")
)

// The default budget for one attempt, and how long a user waits after SYSTEM_BUSY before asking again.
const (
	benchBudget = 40 * time.Millisecond
	benchAgain  = 500 * time.Millisecond
)

// crowded multiplies the number of concurrent requests in the row whose pool is too small.
const crowded = 8

// load describes one row of the table: a sale, its sequence of requests, and the fault that happens meanwhile.
type load struct {
	name    string
	nodes   devstack.RedisCluster // nil: the standalone server
	buckets int64
	share   int64 // users per unit; 0: enough units for all
	local   bool  // with the local sold-out hint
	warm    int   // requests made before, for replays
	click   func(i, n int) (userID, request string)
	workers int // concurrent requests; 0: as the flag says
	pool    int // connections; 0: enough
	network faultproxy.Faults

	prepare func(*row)
	fault   func(*row) (story string) // users come at least until it returns
	loses   bool                      // accepted reservations may be lost
}

// row is a running load.
type row struct {
	*crowd
	n     int
	redis redis.UniversalClient // the gateway's
}

func fresh(i, _ int) (userID, request string) { return user(i), "q-" + strconv.Itoa(i) }

const replayed = 2_000

// TestBenchGateway measures typical loads through [client.Gateway], one request a call.
// It asserts correctness under each load, but never a speed.
func TestBenchGateway(t *testing.T) {
	stack := stacktest.Own(t, devstack.Options{ // so that no other test uses the servers' CPU
		Redis: true, Cluster: true, RedisArgs: []string{"--cluster-node-timeout", "2000"},
	})
	loads := []load{
		{name: "one slot", buckets: 1, click: fresh},
		{name: "16 buckets, 3 masters", nodes: stack.Cluster(), buckets: 16, click: fresh},
		{name: "32 buckets, 3 masters", nodes: stack.Cluster(), buckets: 32, click: fresh},
		{
			name: "replays only", buckets: 1, warm: replayed,
			click: func(i, _ int) (string, string) { return fresh(i%replayed, 0) },
		},
		{name: "90 % sold out", buckets: 1, share: 10, click: fresh},
		{name: "90 % sold out, local hint", buckets: 1, share: 10, local: true, click: fresh},
		{
			name: "50 % duplicates", buckets: 1,
			click: func(i, n int) (string, string) { return fresh(i%(n/2), 0) },
		},
		{name: "AOF rewrites", buckets: 1, click: fresh, prepare: (*row).fill, fault: (*row).rewrites},
		{name: "out of memory", buckets: 1, click: fresh, fault: (*row).outOfMemory},
		{name: "small pool", buckets: 1, click: fresh, workers: crowded * *benchWorkers, pool: 1},
		{name: "slow network", buckets: 1, click: fresh, network: faultproxy.Faults{Delay: netDelay}},
		{name: "lossy network", buckets: 1, click: fresh, network: faultproxy.Faults{Loss: netLoss, Resend: netResend}, fault: (*row).resets},
		{name: "slot migration", nodes: stack.Cluster(), buckets: 16, click: fresh, fault: (*row).slotMoves},
		{name: "failover", nodes: stack.Cluster(), buckets: 16, click: fresh, fault: (*row).masterDies, loses: true}, // last: kills a node
	}
	p := page{n: *benchRequests, host: benchpage.Host()}
	for _, l := range loads {
		addrs := l.nodes.Addrs()
		if l.nodes == nil {
			addrs = []string{stack.Redis().Addr()}
		}
		m := l.run(t, addrs, *benchRequests)
		p.rows = append(p.rows, m)
		t.Log(m.line())
		if m.story != "" {
			t.Log(m.story)
		}
	}
	p.ratios(t)
	p.write(t)
}

// run lets the users come and measures.
func (l load) run(t *testing.T, addrs []string, n int) measured {
	t.Helper()
	r, units := l.open(t, addrs, n)
	before := r.meter()
	lag := r.watchLag()
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	var failing atomic.Bool
	failing.Store(l.fault != nil)
	r.more = func(i int) bool { return i < n || failing.Load() }
	began, done := time.Now(), make(chan struct{})
	go func() { defer close(done); r.run(ctx) }()
	story := ""
	if l.fault != nil {
		story = l.fault(r)
		failing.Store(false)
	}
	<-done
	m := measured{
		name: l.name, elapsed: time.Since(began), tally: r.tally, story: story, replicas: l.nodes != nil, lag: lag(),
		spent: r.meter().since(before),
		truth: r.truth(units),
	}
	m.judge(t, l.loses)
	return m
}

// open empties the servers and opens a new sale on them.
func (l load) open(t *testing.T, addrs []string, n int) (r *row, units int64) {
	t.Helper()
	units = int64(8 * n) // more than n users may come while a fault lasts
	if l.share > 0 {
		units = int64(n) / l.share
	}
	empty(t, addrs)
	s := at(t, addrs, l.nodes != nil, l.buckets, units)
	workers := l.workers
	if workers == 0 {
		workers = *benchWorkers
	}
	rdb := s.connect(func(o *redis.UniversalOptions) {
		if l.network == (faultproxy.Faults{}) {
			o.Dialer = nil
		}
		o.PoolSize, o.PipelinePoolSize = 2*workers, workers
		if l.pool > 0 {
			o.PoolSize, o.PipelinePoolSize = l.pool, l.pool
		}
	})
	s.wire.set(l.network)
	o := client.Options{Budget: benchBudget, QueueWait: time.Second, SoldOutTTL: -1}
	if l.local {
		o.SoldOutTTL = 0
	}
	s.must(s.rdb.Set(t.Context(), reservation.DefaultKeyspace.CurrentVersion(s.ActivityID), s.Version, time.Hour).Err())
	catalog, err := client.NewRedisCatalog(rdb, client.Activity{ID: s.ActivityID, Key: s.Secret})
	s.must(err)
	r = &row{crowd: newCrowd(s, s.gatewayOf(rdb, catalog, o)), n: n, redis: rdb}
	r.nodes, r.workers, r.askAgain = l.nodes, workers, benchAgain
	r.click = func(i int) client.Request {
		userID, id := l.click(i, n)
		return client.Request{ActivityID: s.ActivityID, SKUID: s.SKUID, UserID: userID, RequestID: id, FirstAttempt: true}
	}
	r.more = func(i int) bool { return i < l.warm }
	r.run(t.Context())
	r.came, r.tally = 0, emptied(r.tally)
	if l.prepare != nil {
		l.prepare(r)
	}
	return r, units
}

// emptied returns a tally that keeps only t's reservations.
func emptied(t tally) tally {
	out := tally{kinds: map[string]int{}, made: t.made, buckets: slices.Clone(t.buckets)}
	now := time.Now()
	for i := range out.buckets {
		out.buckets[i] = bucketTally{last: now}
	}
	return out
}

// empty deletes the data of earlier rows. That is safe because the benchmark has its own servers.
func empty(t *testing.T, addrs []string) {
	t.Helper()
	for _, addr := range addrs {
		node := redis.NewClient(&redis.Options{Addr: addr, DisableIdentity: true})
		role, err := node.Do(t.Context(), "role").Slice()
		if err == nil && fmt.Sprint(role[0]) == "master" {
			err = node.FlushAll(t.Context()).Err()
		}
		_ = node.Close()
		if err != nil {
			t.Fatal(err)
		}
	}
}
