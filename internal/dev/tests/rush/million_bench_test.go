//go:build bench

package rush

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/client"
	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/benchpage"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
)

type millionResult struct {
	crowdReport
	unanswered, untold, falseAnswers int
	redisCPU, ratio                  float64
}

func TestBenchMillion(t *testing.T) {
	addr := stacktest.Own(t, devstack.Options{Redis: true}).Redis().Addr()
	rdb := redis.NewClient(client.RedisOptions(&redis.UniversalOptions{Addrs: []string{addr}, ReadTimeout: time.Minute}).Simple())
	defer rdb.Close()
	scenarios := []millionScenario{
		{Name: "one SKU, 5 s wait", SKUs: 1, QueueWait: exampleWait},
		{Name: "one SKU, defaults", SKUs: 1},
		{Name: "200 SKUs, 5 s wait", SKUs: 200, QueueWait: exampleWait},
		{Name: "200 SKUs, defaults", SKUs: 200},
		{Name: "one SKU, baseline", SKUs: 1, Baseline: true},
	}
	var table strings.Builder
	fmt.Fprintf(&table, `Medians of %d runs, but missing and false answers are those of the worst run. Load generator, gateways and Redis share %s.

| scenario | had to retry | no answer | winners never told | false answers | P99 | Redis CPU | P99 ÷ Redis CPU | gateway CPU | peak memory |
|---|---|---|---|---|---|---|---|---|---|
`, *benchpage.Runs, benchpage.Host())
	results := make([]millionResult, len(scenarios))
	for i, c := range scenarios {
		c.Redis = addr
		runs := make([]millionResult, *benchpage.Runs)
		for n := range runs {
			runs[n] = c.measure(t, rdb)
			t.Log(runs[n].row(c.Name))
		}
		results[i] = sumUpMillion(runs)
		table.WriteString(results[i].row(c.Name) + "\n")
	}
	headline := results[0]
	benchpage.Publish(t, "million", table.String())
	if headline.ratio > 2 || headline.PeakGB >= 1.4 {
		t.Errorf("P99 is %.2f times Redis's CPU time, with %.2f GB; want at most 2, with under 1.4", headline.ratio, headline.PeakGB)
	}
	for i, c := range scenarios {
		if r := results[i]; !c.Baseline && (r.unanswered > 0 || r.Capped) {
			t.Errorf("%s: %d buyers without an answer; a run was stopped: %t", c.Name, r.unanswered, r.Capped)
		}
	}
}

func (c millionScenario) measure(t *testing.T, rdb *redis.Client) (r millionResult) {
	t.Helper()
	ctx := t.Context()
	check(rdb.FlushAll(ctx).Err())
	for _, sale := range c.sales() {
		openBenchSale(t, rdb, sale, int64(millionUnits/c.SKUs))
	}
	before := redisCPU(ctx, rdb)
	crowd := exec.CommandContext(ctx, must(os.Executable()), "million", string(must(json.Marshal(c))))
	crowd.Stderr = t.Output()
	check(json.Unmarshal(must(crowd.Output()), &r.crowdReport))
	r.redisCPU = redisCPU(ctx, rdb) - before
	r.ratio = r.P99 / r.redisCPU
	r.judge(must(rdb.Keys(ctx, "*:user:*").Result()))
	if r.falseAnswers > 0 && !c.Baseline {
		t.Errorf("%s: %d false answers", c.Name, r.falseAnswers)
	}
	return r
}

// judge compares the answers with the winners' user keys.
func (r *millionResult) judge(userKeys []string) {
	won := map[int]bool{}
	for _, key := range userKeys {
		won[must(strconv.Atoi(key[strings.LastIndex(key, ":")+1:]))] = true
	}
	for n, told := range r.Told {
		switch {
		case told == toldNothing:
			r.unanswered++
			if won[n] {
				r.untold++
			}
		case told == toldWon && won[n]:
		case told == toldSoldOut && !won[n] && len(won) == millionUnits:
		default:
			r.falseAnswers++
		}
	}
}

func sumUpMillion(runs []millionResult) (m millionResult) {
	m.Capped = slices.ContainsFunc(runs, func(r millionResult) bool { return r.Capped })
	m.Busy = benchpage.Median(runs, func(r millionResult) int { return r.Busy })
	m.P99 = benchpage.Median(runs, func(r millionResult) float64 { return r.P99 })
	m.redisCPU = benchpage.Median(runs, func(r millionResult) float64 { return r.redisCPU })
	m.ratio = benchpage.Median(runs, func(r millionResult) float64 { return r.ratio })
	m.CPU = benchpage.Median(runs, func(r millionResult) float64 { return r.CPU })
	m.PeakGB = benchpage.Median(runs, func(r millionResult) float64 { return r.PeakGB })

	// A median would hide the one run in which buyers were let down.
	for _, r := range runs {
		m.unanswered = max(m.unanswered, r.unanswered)
		m.untold = max(m.untold, r.untold)
		m.falseAnswers = max(m.falseAnswers, r.falseAnswers)
	}

	return m
}

func (r *millionResult) row(name string) string {
	p99, ratio := fmt.Sprintf("%.2f s", r.P99), fmt.Sprintf("%.2f", r.ratio)
	if r.Capped {
		p99, ratio = "stopped", "–"
	}
	number := benchpage.Number
	return fmt.Sprintf("| %s | %s | %s | %s | %s | %s | %.2f s | %s | %.1f s | %.2f GB |", name,
		number(r.Busy), number(r.unanswered), number(r.untold), number(r.falseAnswers), p99, r.redisCPU, ratio, r.CPU, r.PeakGB)
}
