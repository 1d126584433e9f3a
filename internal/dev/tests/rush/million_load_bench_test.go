//go:build bench

package rush

import (
	"context"
	"encoding/json"
	"os"
	"runtime"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/dev/devstack/benchpage"
)

const (
	million         = 1_000_000
	millionUnits    = 10_000
	millionGateways = 3
	// A run is stopped at either cap.
	timeCap     = 20 * time.Second
	memoryCapGB = 4
)

// What a buyer was last told.
const (
	toldNothing = iota
	toldWon
	toldSoldOut
	toldOther
)

// TestMain turns the test binary into the gateways and their buyers when it is started as: million SCENARIO.
// A process for each run has a peak memory of its own, and can be stopped.
func TestMain(m *testing.M) {
	if len(os.Args) != 3 || os.Args[1] != "million" {
		m.Run()
		return
	}
	logging.Disable()
	var c millionScenario
	check(json.Unmarshal([]byte(os.Args[2]), &c))
	check(json.NewEncoder(os.Stdout).Encode(newLiveCrowd(c).run()))
}

type millionScenario struct {
	Name      string        `json:"name"`
	Redis     string        `json:"redis"`
	SKUs      int           `json:"skus"`
	QueueWait time.Duration `json:"queue_wait"`
	Baseline  bool          `json:"baseline"`
}

func (c millionScenario) sales() []client.Sale {
	sales := make([]client.Sale, c.SKUs)
	for i := range sales {
		sales[i] = benchSale(strconv.Itoa(i))
	}
	return sales
}

type crowdReport struct {
	Told   []byte  `json:"told"` // by buyer
	Busy   int     `json:"busy"` // buyers who had to retry
	Capped bool    `json:"capped"`
	P99    float64 `json:"p99"`
	CPU    float64 `json:"cpu"`
	PeakGB float64 `json:"peak_gb"`
}

// liveCrowd calls the gateways on schedule, in real time.
type liveCrowd struct {
	sales          []client.Sale
	gateways       []gateway
	began          time.Time
	told           []atomic.Uint32
	took           []atomic.Int64 // from when the buyer was due
	busy, finished atomic.Int64
}

func newLiveCrowd(s millionScenario) *liveCrowd {
	c := &liveCrowd{sales: s.sales(), told: make([]atomic.Uint32, million), took: make([]atomic.Int64, million)}
	for range millionGateways {
		rdb := must(client.Connect(context.Background(), &redis.UniversalOptions{Addrs: []string{s.Redis}}))
		if s.Baseline {
			c.gateways = append(c.gateways, newBaseline(rdb, c.sales[0]))
		} else {
			c.gateways = append(c.gateways, must(client.NewGateway(rdb, must(client.NewRedisCatalog(rdb, benchActivity)), client.Options{QueueWait: s.QueueWait})))
		}
	}
	return c
}

func (c *liveCrowd) run() (r crowdReport) {
	c.began = time.Now()
	go c.arrive()
	for c.finished.Load() < million && !r.Capped {
		time.Sleep(100 * time.Millisecond)
		r.CPU, r.PeakGB = ownUsage()
		r.Capped = time.Since(c.began) > timeCap || r.PeakGB > memoryCapGB
	}
	r.Busy = int(c.busy.Load())
	r.Told = make([]byte, million)
	took := make([]time.Duration, million)
	for n := range million {
		r.Told[n] = byte(c.told[n].Load())
		took[n] = time.Duration(c.took[n].Load())
	}
	if !r.Capped {
		r.P99 = benchpage.Percentile(took, 99).Seconds()
	}
	return r
}

func (c *liveCrowd) arrive() {
	n := 0
	for second, count := range benchpage.Arrivals(million) {
		for i := range count {
			due := time.Duration(second)*time.Second + time.Duration(i)*time.Second/time.Duration(count)
			if early := due - time.Since(c.began); early > 0 {
				time.Sleep(max(early, time.Millisecond))
			} else if n%64 == 0 {
				runtime.Gosched() // as a server does between two reads
			}
			go c.buy(n, 0, due)
			n++
		}
	}
}

func (c *liveCrowd) buy(n, retries int, due time.Duration) {
	ctx, user := context.Background(), strconv.Itoa(n)
	g, sale := c.gateways[(n+retries)%len(c.gateways)], &c.sales[n%len(c.sales)]
	result, err := g.Reserve(ctx, client.Request{ActivityID: sale.ActivityID, SKUID: sale.SKUID, UserID: user, RequestID: "q-" + user, FirstAttempt: retries == 0})
	c.took[n].Store(int64(time.Since(c.began) - due))
	switch state := result.State(); {
	case err != nil && retries < 3:
		if retries == 0 {
			c.busy.Add(1)
		}
		time.AfterFunc(500*time.Millisecond, func() { c.buy(n, retries+1, due) })
		return
	case err != nil:
	case state == client.StateQueued:
		c.told[n].Store(toldWon)
		if result.Unsent() || !result.Replay {
			g.MarkEnqueued(ctx, result.Reservation, "")
		}
	case state == "SOLD_OUT":
		c.told[n].Store(toldSoldOut)
	default:
		c.told[n].Store(toldOther)
	}
	c.finished.Add(1)
}
