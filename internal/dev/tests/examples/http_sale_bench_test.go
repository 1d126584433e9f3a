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

	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/benchpage"
	"github.com/seckill/reconciler/internal/dev/devstack/plainshop"
	"github.com/seckill/reconciler/reservation"
)

var maxBuyers = flag.Int("buyers", min(6000*runtime.NumCPU(), 48_000), "of the first crowd that the part http-sale tries")

const (
	minBuyers     = 600 // their 200 winners are just enough for a P99
	buyersPerUnit = 3
)

func TestBenchServiceSale(t *testing.T) {
	host := benchpage.Host()
	stack := durableStack(t)

	turns := []plainshop.ConsumerKind{plainshop.Inserting, plainshop.BuiltIn}

	valid, all := sizeHTTPSale(t, crowdResults.areAllRuns, func(t *testing.T, buyers int) crowdResult {
		t.Helper()

		results := map[plainshop.ConsumerKind]crowdResult{}
		for _, consumer := range turns {
			t.Run(string(consumer), func(t *testing.T) { results[consumer] = sellAndKill(t, stack, consumer, buyers) })
		}

		slices.Reverse(turns) // so that neither always meets the warmer servers

		r := results[plainshop.BuiltIn]
		r.baseline = new(results[plainshop.Inserting])

		return r
	})

	publishHTTPSale(t, host, valid, all) // first, because a failed test publishes nothing
	slices.Concat(all, all.baselines()).wantAllAnswered(t)

	for route, runs := range map[string]crowdResults{"/v1/buy": valid, "/v1/lookup": valid.baselines()} {
		if late := runs.seconds(99, beyondAPoll); late > maxSecondsBeyondAPoll {
			t.Errorf("at %s, winners learned of their orders %.2f s later than one poll interval (P99), want at most %v s", route, late, maxSecondsBeyondAPoll)
		}
	}
}

func (runs crowdResults) baselines() (baselines crowdResults) {
	for _, r := range runs {
		baselines = append(baselines, *r.baseline)
	}

	return baselines
}

func (runs crowdResults) areAllRuns() bool { return len(runs) >= *benchpage.Runs }

// sizeHTTPSale halves the crowd until the load generator keeps its schedule in every run of one size, and those runs are enough.
func sizeHTTPSale(t *testing.T, enough func(crowdResults) bool, sell func(t *testing.T, buyers int) crowdResult) (valid, all crowdResults) {
	t.Helper()

	for buyers := *maxBuyers; !enough(valid); {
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

// sellAndKill kills one instance once a tenth of the units are reserved.
func sellAndKill(t *testing.T, stack *devstack.Stack, consumer plainshop.ConsumerKind, buyers int) crowdResult {
	t.Helper()

	s := openCrowdedShop(t, stack, plainshop.Options{Consumer: consumer}, rushGateways, buyers/buyersPerUnit)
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

const (
	// maxFinalAnswerRatio is a target for the P99 against the baseline's. A miss fails nothing, because it depends on the host's spare cores.
	maxFinalAnswerRatio = 1.5
	// maxSecondsBeyondAPoll is required: a winner's next poll must find the order.
	maxSecondsBeyondAPoll = 1.0
)

func beyondAPoll(r crowdResult) []time.Duration { return r.beyondInterval }

// target words a target as the page shows it.
func target(bound string, met bool) string {
	if met {
		return "≤ " + bound
	}

	return "≤ " + bound + " missed"
}

// publishHTTPSale takes the timings from the valid runs, and counts the answers of all.
func publishHTTPSale(t *testing.T, host string, valid, all crowdResults) {
	t.Helper()

	number := benchpage.Number
	quoted := func(name string, figure int) string {
		benchpage.Headline(t, "http "+name, number(figure))

		return number(figure)
	}

	benchpage.Publish(t, "http-sale", fmt.Sprintf(`%s buyers and %s units. Medians of %d runs. Load generator, gateways, consumer, daemon and all three servers share %s.

%s
The answers in every crowd that was tried. Counts are the totals of a row's runs.

%s`, quoted("buyers", valid[0].buyers), quoted("units", valid[0].units), len(valid), host, compareWithBaseline(t, valid), answersByCrowd(all)))
}

// answersByCrowd returns a table with a row for each size and setup, the largest first.
func answersByCrowd(all crowdResults) string {
	bySize := map[int]crowdResults{}
	for _, r := range all {
		bySize[r.buyers] = append(bySize[r.buyers], r)
	}

	var table strings.Builder

	table.WriteString(`| buyers | setup | runs | generator lag, P99 of the worst run | unanswered | false answers | calls without a reply | SYSTEM_BUSY replies | by cause | shed, by reason |
|---|---|---|---|---|---|---|---|---|---|
`)

	for _, buyers := range slices.Backward(slices.Sorted(maps.Keys(bySize))) {
		table.WriteString(bySize[buyers].answersRow("`/v1/buy`"))
		table.WriteString(bySize[buyers].baselines().answersRow("baseline"))
	}

	return table.String()
}

// answersRow takes every cell from the same runs, which have one size.
func (runs crowdResults) answersRow(setup string) string {
	var worstLag time.Duration
	for _, r := range runs {
		worstLag = max(worstLag, benchpage.Percentile(r.lags, 99))
	}

	number := benchpage.Number

	return fmt.Sprintf("| %s | %s | %d | %.2f s | %s | %s | %s | %s | %s | %s |\n",
		number(runs[0].buyers), setup, len(runs), worstLag.Seconds(), number(runs.unanswered()), number(runs.falseAnswers()),
		number(runs.total(func(r crowdResult) int { return r.noReplies })),
		number(runs.total(func(r crowdResult) int { return r.busyReplies })),
		runs.byLabel(func(r crowdResult) map[string]int { return r.busyKinds }),
		runs.byLabel(func(r crowdResult) map[string]int { return r.shedReasons }))
}

// compareWithBaseline returns the table of times, and updates those that other pages quote.
func compareWithBaseline(t *testing.T, runs crowdResults) string {
	t.Helper()

	var table strings.Builder

	table.WriteString("| figure | `/v1/buy`, `reconciler consume` | baseline | target |\n|---|---|---|---|\n")

	baselines := runs.baselines()
	row := func(name string, figure func(crowdResults) float64, aim string) {
		fmt.Fprintf(&table, "| %s | %.2f | %.2f | %s |\n", name, figure(runs), figure(baselines), aim)
	}
	times := func(marker, name string, of func(crowdResult) []time.Duration, aim string) {
		benchpage.Headline(t, "http "+marker+" P99", fmt.Sprintf("%.2f", runs.seconds(99, of)))
		row(name+", median (s)", func(r crowdResults) float64 { return r.seconds(50, of) }, "")
		row(name+", P99 (s)", func(r crowdResults) float64 { return r.seconds(99, of) }, aim)
	}

	final := func(r crowdResult) []time.Duration { return r.untilFinal }
	finalRatio := runs.seconds(99, final) / baselines.seconds(99, final)
	pollsInTime := runs.seconds(99, beyondAPoll) <= maxSecondsBeyondAPoll

	times("first", "first answer", func(r crowdResult) []time.Duration { return r.untilFirst }, "")
	times("final", "final answer", final, target(fmt.Sprint(maxFinalAnswerRatio, " × baseline"), finalRatio <= maxFinalAnswerRatio))
	times("heard", "commit to answer", func(r crowdResult) []time.Duration { return r.untilHeard }, "")
	times("beyond", "beyond one poll interval", beyondAPoll, target(fmt.Sprint(maxSecondsBeyondAPoll), pollsInTime))
	row("last order (s)", crowdResults.lastOrder, "")
	row("calls per buyer", crowdResults.callsPerBuyer, "")

	return table.String()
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
