//go:build bench && linux

package examples

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/devstack"
	"github.com/seckill/reconciler/internal/devstack/benchpage"
	"github.com/seckill/reconciler/internal/devstack/plainshop"
	"github.com/seckill/reconciler/reservation"
)

var maxBuyers = flag.Int("buyers", min(6000*runtime.NumCPU(), 48_000), "of the first crowd that the part http-sale tries")

const (
	minBuyers     = 600
	buyersPerUnit = 3
)

func TestBenchServiceSale(t *testing.T) {
	host := benchpage.Host()
	stack := durableStack(t)

	turns := []plainshop.ConsumerKind{plainshop.Inserting, plainshop.BuiltIn}

	valid, all := sizeHTTPSale(t, func(t *testing.T, buyers int) crowdResult {
		t.Helper()

		results := map[plainshop.ConsumerKind]crowdResult{}
		for _, consumer := range turns {
			t.Run(string(consumer), func(t *testing.T) { results[consumer] = sellAndKill(t, stack, consumer, buyers) })
		}

		slices.Reverse(turns) // so that neither always meets the warmer servers

		r := results[plainshop.Inserting]
		r.twin = new(results[plainshop.BuiltIn])

		return r
	})

	comparison, misses := compareWithTwins(valid)
	publishHTTPSale(t, host, valid, all, comparison) // first, because a failed test publishes nothing

	for _, miss := range misses {
		t.Error(miss)
	}

	slices.Concat(all, all.twins()).wantAllAnswered(t)

	for route, runs := range map[string]crowdResults{"/v1/lookup": valid, "/v1/buy": valid.twins()} {
		beyondInterval := runs.seconds(99, func(r crowdResult) []time.Duration { return r.beyondInterval })
		if beyondInterval > 1 {
			t.Errorf("at %s, winners heard of their orders %.2f s later than one poll interval (P99), want at most 1 s", route, beyondInterval)
		}
	}
}

// sizeHTTPSale halves the crowd until the load generator keeps its schedule in every run of one size.
func sizeHTTPSale(t *testing.T, sell func(t *testing.T, buyers int) crowdResult) (valid, all crowdResults) {
	t.Helper()

	for buyers := *maxBuyers; len(valid) < *benchpage.Runs; {
		if buyers < minBuyers {
			all.wantAllAnswered(t)
			t.Fatalf("no crowd of at least %d buyers was generated on time: repeat on an idle machine", minBuyers)
		}

		var r crowdResult
		if !t.Run(fmt.Sprint(buyers, " buyers"), func(t *testing.T) { r = sell(t, buyers) }) {
			t.FailNow()
		}

		all = append(all, r)
		valid = append(valid, r)

		if lag := r.lag(); lag > *maxLag {
			t.Logf("the load generator was %s late (P99)", lag)

			valid = nil
			buyers /= 2
		}
	}

	return valid, all
}

// sellAndKill kills one instance once a tenth of the units are reserved. With the built-in consumer, the apps use /v1/buy.
func sellAndKill(t *testing.T, stack *devstack.Stack, consumer plainshop.ConsumerKind, buyers int) crowdResult {
	t.Helper()

	s := openCrowdedShop(t, stack, plainshop.Options{Consumer: consumer}, rushGateways, buyers/buyersPerUnit)
	s.crowd.repeatsBuy = consumer == plainshop.BuiltIn
	stock := s.Keys.Stock(reservation.Scope{ActivityID: plainshop.Activity, SKUID: plainshop.SKU, Version: 1})
	doomed := s.gateways[0]
	s.gateways = s.gateways[1:]

	go func() {
		for ctx := t.Context(); ctx.Err() == nil; {
			if reserved, _ := s.Redis.HGet(ctx, stock, "reserved").Int(); reserved >= s.units/10 {
				doomed.Kill()

				return
			}

			time.Sleep(10 * time.Millisecond)
		}
	}()

	r := s.sell(buyers)
	if served := len(s.crowd.instances); served != rushGateways-1 {
		t.Fatalf("%d of %d instances served to the end, want all but one", served, rushGateways)
	}

	s.AwaitBalance(plainshop.SKU)

	return r
}

// publishHTTPSale takes the timings from the valid runs. A missing or false answer counts in any run.
func publishHTTPSale(t *testing.T, host string, valid, all crowdResults, comparison string) {
	t.Helper()

	quoted := func(name, figure string) string {
		benchpage.Headline(t, "http "+name, figure)

		return figure
	}
	times := func(name string, of func(crowdResult) []time.Duration) string {
		return fmt.Sprintf("%.2f s | %s s", valid.seconds(50, of), quoted(name+" P99", fmt.Sprintf("%.2f", valid.seconds(99, of))))
	}

	number := benchpage.Number
	experience := fmt.Sprintf(`%s buyers compete for %s units over HTTP, and one of three instances is killed.
Buyers without an answer: %s. False answers: %s. Calls per buyer: %.1f.

| time | median | P99 |
|---|---|---|
| from the click to the first answer, QUEUED or SOLD_OUT | %s |
| from the click to the final answer, ORDER_CREATED or SOLD_OUT | %s |
| from an order's commit until its buyer hears of it | %s |
| the part of that beyond one poll interval | %s |
`,
		quoted("buyers", number(valid[0].buyers)), quoted("units", number(valid[0].units)),
		quoted("unanswered", number(all.unanswered())), quoted("false", number(all.falseAnswers())),
		valid.callsPerBuyer(),
		times("first", func(r crowdResult) []time.Duration { return r.untilFirst }),
		times("final", func(r crowdResult) []time.Duration { return r.untilFinal }),
		times("heard", func(r crowdResult) []time.Duration { return r.untilHeard }),
		times("beyond", func(r crowdResult) []time.Duration { return r.beyondInterval }))

	benchpage.PublishOn(t, benchpage.PerformancePage, "http-sale", experience)
	benchpage.Publish(t, "http-sale", fmt.Sprintf(`[Performance](../docs/reference/performance.md#what-a-buyer-experiences) has the crowd and its times.
Times are medians of %d runs, and the counts below are their totals. Load generator, gateways, consumer, daemon and all three servers share %s.

| largest crowd tried | generator lag, P99 | last order after | calls without a reply | SYSTEM_BUSY replies | by cause | shed, by reason |
|---|---|---|---|---|---|---|
| %s | %.2f s | %.1f s | %s | %s | %s | %s |

%s`, len(valid), host, number(all[0].buyers),
		valid.seconds(99, func(r crowdResult) []time.Duration { return r.lags }), valid.lastOrder(),
		number(valid.total(func(r crowdResult) int { return r.noReplies })),
		number(valid.total(func(r crowdResult) int { return r.busyReplies })),
		valid.byLabel(func(r crowdResult) map[string]int { return r.busyKinds }),
		valid.byLabel(func(r crowdResult) map[string]int { return r.shedReasons }),
		comparison))
}

// byLabel lists the totals that are not zero.
func (runs crowdResults) byLabel(counters func(crowdResult) map[string]int) string {
	totals := map[string]int{}

	for _, r := range runs {
		for label, count := range counters(r) {
			totals[label] += count
		}
	}

	var listed []string

	for _, label := range slices.Sorted(maps.Keys(totals)) {
		if totals[label] > 0 {
			listed = append(listed, "`"+label+"` "+benchpage.Number(totals[label]))
		}
	}

	return cmp.Or(strings.Join(listed, "; "), "none")
}
