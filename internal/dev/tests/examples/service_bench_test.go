//go:build bench && linux

package examples

import (
	"crypto/tls"
	"flag"
	"fmt"
	"math"
	"os"
	"regexp"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/benchpage"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/reservation"
)

var shrink = flag.Int("shrink", 1, "divides the requests and connections of the parts http-cost and http-memory, for a trial")

const (
	httpRounds   = 5
	httpCallers  = 64
	httpRefusals = 20_000 // in a round
	httpBuyers   = 4000   // in a round
)

// servedShop is one instance of the service, with a SKU that never sells out. No daemon or consumer runs.
type servedShop struct {
	*sale
	pid  int
	pool *httpPool
}

func openServedShop(t *testing.T, settings ...string) servedShop {
	t.Helper()
	stack := stacktest.PartlyOwn(t, devstack.Options{Redis: true})
	s := servedShop{sale: openSale(t, stack, []string{stack.Redis().Addr()}, 1_000_000, 1)}
	s.useDefaults()
	s.pid = s.startService(s.gateway, settings...).PID()
	s.pool = &httpPool{addr: s.gateway}
	t.Cleanup(s.pool.close)
	return s
}

func (s servedShop) reserve(user string, first bool) (string, error) {
	return s.pool.post("/v1/reserve", purchaseJSON(s.ActivityID, sku, user, first))
}

// cpuCost is the CPU seconds per answer.
type cpuCost struct{ server, redis float64 }

type costRound struct {
	marked, unmarked         cpuCost
	bareMarked, bareUnmarked cpuCost
	service, example         float64 // purchases per second
}

func TestBenchServiceCost(t *testing.T) {
	host := benchpage.Host()
	s := openServedShop(t)
	bare, example := &httpPool{addr: must(s.stack.FreeAddr())}, &httpPool{addr: must(s.stack.FreeAddr())}
	defer bare.close()
	defer example.close()
	bareProcess := s.start(must(os.Executable()), "bare", bare.addr)
	s.awaitLog(bareProcess, "listening")
	s.start(s.build("gateway"), "-activity", s.ActivityID, "-listen", example.addr)
	buyAtExample := func(user string, first bool) (string, error) {
		return example.post("/buy", "user="+user+"&request_id="+requestOf(user)+map[bool]string{true: "&retry=0"}[first])
	}
	s.await("the example to sell", func() bool {
		code, _ := buyAtExample("first", false)
		return code == "QUEUED"
	})
	s.sellOut()

	rounds := make([]costRound, 1+httpRounds)
	for i := range rounds {
		rounds[i] = costRound{
			bareMarked: s.refusalCost(bare, bareProcess.PID(), true), marked: s.refusalCost(s.pool, s.pid, true),
			bareUnmarked: s.refusalCost(bare, bareProcess.PID(), false), unmarked: s.refusalCost(s.pool, s.pid, false),
			service: s.purchaseRate(s.reserve), example: s.purchaseRate(buyAtExample),
		}
		t.Logf("%+v", rounds[i])
	}
	r := medianRound(rounds[1:]) // the first warms up the broker
	r.publish(t, host)
	if r.bareMarked.server/r.marked.server < 0.55 || r.service < r.example {
		t.Error("want 0.55 of the bare handler's sold-out answers, and as many purchases as the example")
	}
}

const soldOutSKU = "88002"

func (s servedShop) sellOut() {
	s.run(stacktest.Program(s.t), "sale", "create", "--activity", s.ActivityID, "--sku", soldOutSKU, "--version", "1", "--total", "1", "--starts", "now", "--ends", "+2h")
	s.closedLoop(1, 1, func(user string, first bool) (string, error) {
		return s.pool.post("/v1/reserve", purchaseJSON(s.ActivityID, soldOutSKU, user, first))
	}, "QUEUED")
}

func (s servedShop) refusalCost(server *httpPool, pid int, marks bool) cpuCost {
	n, redis := httpRefusals / *shrink, s.stack.Redis().PID()
	before := cpuCost{cpuSeconds(pid), cpuSeconds(redis)}
	s.closedLoop(httpCallers, n, func(user string, first bool) (string, error) {
		return server.post("/v1/reserve", purchaseJSON(s.ActivityID, soldOutSKU, user, first && marks))
	}, "SOLD_OUT")
	return cpuCost{(cpuSeconds(pid) - before.server) / float64(n), (cpuSeconds(redis) - before.redis) / float64(n)}
}

// purchaseRate counts only the purchases whose message was sent and marked, until the last mark.
func (s servedShop) purchaseRate(buy func(user string, first bool) (string, error)) float64 {
	unsent := func() int64 {
		return must(s.redis.ZCard(s.t.Context(), reservation.DefaultKeyspace.Index(s.ScopeOf(""), reservation.SendPending)).Result())
	}
	n, before, began := httpBuyers / *shrink, unsent(), time.Now()
	s.closedLoop(httpCallers, n, buy, "QUEUED")
	left, lastMark := unsent(), time.Now()
	for left > before && time.Since(lastMark) < 3*time.Second {
		time.Sleep(2 * time.Millisecond)
		if now := unsent(); now < left {
			left, lastMark = now, time.Now()
		}
	}
	return float64(int64(n)-max(left-before, 0)) / lastMark.Sub(began).Seconds()
}

func medianRound(rounds []costRound) costRound {
	cost := func(of func(costRound) cpuCost) cpuCost {
		return cpuCost{
			benchpage.Median(rounds, func(r costRound) float64 { return of(r).server }), benchpage.Median(rounds, func(r costRound) float64 { return of(r).redis }),
		}
	}
	return costRound{
		bareMarked:   cost(func(r costRound) cpuCost { return r.bareMarked }),
		bareUnmarked: cost(func(r costRound) cpuCost { return r.bareUnmarked }),

		marked:   cost(func(r costRound) cpuCost { return r.marked }),
		unmarked: cost(func(r costRound) cpuCost { return r.unmarked }),
		service:  benchpage.Median(rounds, func(r costRound) float64 { return r.service }),
		example:  benchpage.Median(rounds, func(r costRound) float64 { return r.example }),
	}
}

func (r costRound) publish(t *testing.T, host string) {
	t.Helper()
	number := func(figure float64) string { return benchpage.Number(int(math.Round(figure))) }
	benchpage.Publish(t, "http-cost", fmt.Sprintf(`Medians of %d alternating runs of %s refusals and %s purchases by %d concurrent callers, on %s.

| | service | baseline | ratio | target | Redis CPU per answer |
|---|---|---|---|---|---|
| sold-out answers per CPU second, first attempts marked | %s | %s | %.2f | 0.7 or more | %.1f µs |
| the same, unmarked | %s | %s | %.2f | none | %.1f µs |
| purchases per second, sent and marked | %s | %s | %.2f | 1 or more | |
`, httpRounds, benchpage.Number(httpRefusals / *shrink), benchpage.Number(httpBuyers / *shrink), httpCallers, host,
		number(1/r.marked.server), number(1/r.bareMarked.server), r.bareMarked.server/r.marked.server, r.marked.redis*1e6,
		number(1/r.unmarked.server), number(1/r.bareUnmarked.server), r.bareUnmarked.server/r.unmarked.server, r.unmarked.redis*1e6,
		number(r.service), number(r.example), r.service/r.example))

	row := func(c cpuCost) string {
		return fmt.Sprintf("%.1f µs | %d", c.server*1e6, benchpage.CoresAtPeak(c.server))
	}
	benchpage.PublishOn(t, benchpage.PerformancePage, "http-peak", fmt.Sprintf(`| first attempts | service CPU per answer, measured | instances, calculated |
|---|---|---|
| marked | %s |
| not marked | %s |

With Redis and the broker on the same cores, one instance completed %s purchases per second.
`, row(r.marked), row(r.unmarked), number(r.service)))
}

func TestBenchServiceMemory(t *testing.T) {
	host := benchpage.Host()
	s := openServedShop(t)
	connections := 5000 / *shrink
	first := 3 * connections
	s.closedLoop(connections, first, s.reserve, "QUEUED")
	early, open := peakMiB(s.pid), len(s.pool.idle)
	s.closedLoop(connections, 9*first, s.reserve, "QUEUED")
	late := peakMiB(s.pid)
	if open < connections*95/100 {
		t.Fatalf("only %d of %d buyers waited at the same time", open, connections)
	}
	benchpage.Publish(t, "http-memory", fmt.Sprintf(`One run, on %s.

| open connections | peak memory after %s purchases | after %s | ratio |
|---|---|---|---|
| %s | %.0f MiB | %.0f MiB | %.2f |
`, host, benchpage.Number(first), benchpage.Number(10*first), benchpage.Number(len(s.pool.idle)), early, late, late/early))
	if late >= 400 || late > 1.1*early {
		t.Error("a target is missed")
	}
}

// TestBenchServiceAtItsLimit holds the Helm chart's memory request against the default connection limit.
func TestBenchServiceAtItsLimit(t *testing.T) {
	host := benchpage.Host()
	certFile, keyFile := stacktest.Certificate(t)
	s := openServedShop(t, "RECONCILER_GATEWAY_TLS_CERT_FILE="+certFile, "RECONCILER_GATEWAY_TLS_KEY_FILE="+keyFile)
	s.pool.tls = &tls.Config{InsecureSkipVerify: true}

	// The connections open one by one, because so many handshakes at once would time out on a small machine.
	held := make([]*httpConn, config.Default().Gateway.MaxConnections)
	for i := range held {
		held[i] = must(s.pool.take())
		must(held[i].call("/v1/lookup", "{}", stacktest.Patience))
	}

	s.pool.idle = held
	const callsEach = 5

	var buying sync.WaitGroup
	var queued atomic.Int64
	for _, conn := range held {
		buying.Go(func() {
			for range callsEach {
				user := strconv.FormatInt(lastUser.Add(1), 10)
				reply, err := conn.call("/v1/reserve", purchaseJSON(s.ActivityID, sku, user, true), stacktest.Patience)
				if code := reply.Code; code == "QUEUED" {
					queued.Add(1)
				} else if code != "SYSTEM_BUSY" && !t.Failed() {
					t.Errorf("a buyer was told %q, %v", code, err)
				}
			}
		})
	}

	buying.Wait()
	peak := peakMiB(s.pid)

	values := string(must(os.ReadFile(repository + "deploy/helm/reconciler/values.yaml")))
	requested := must(strconv.Atoi(regexp.MustCompile(`(?s)\ngateway:.*?memory: (\d+)Mi`).FindStringSubmatch(values)[1]))

	benchpage.Publish(t, "http-limit", fmt.Sprintf(`One run of %s purchases, of which %s got QUEUED, on %s.

| open connections, with TLS | peak memory | the chart's request |
|---|---|---|
| %s | %.0f MiB | %s MiB |
`, benchpage.Number(callsEach*len(held)), benchpage.Number(int(queued.Load())), host, benchpage.Number(len(held)), peak, benchpage.Number(requested)))

	if peak > float64(requested) {
		t.Error("the chart requests too little memory")
	}
}
