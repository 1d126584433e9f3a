//go:build bench && linux

package examples

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/devstack"
	"github.com/seckill/reconciler/internal/devstack/benchpage"
	"github.com/seckill/reconciler/internal/devstack/plainshop"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
)

// The release that the service is compared with, and the targets as ratios to it.
const (
	baselineVersion = "0.8.0"
	baselineCommit  = "3a8e4555"

	maxRefusalRatio   = 0.25
	maxPurchaseRatio  = 0.75
	maxLastOrderRatio = 1.25
)

// inTurns measures both sides several times. They alternate in going first, so that a trend favours neither.
func inTurns[S, R any](turns int, current, baseline S, measure func(S) R) (ofCurrent, ofBaseline []R) {
	sides := []func(){
		func() { ofBaseline = append(ofBaseline, measure(baseline)) },
		func() { ofCurrent = append(ofCurrent, measure(current)) },
	}

	for range turns {
		sides[0]()
		sides[1]()
		slices.Reverse(sides)
	}

	return ofCurrent, ofBaseline
}

// savingsRound is the CPU seconds per unmarked sold-out answer, and per purchase.
type savingsRound struct {
	refusal                cpuCost
	service, redis, broker float64
}

func (s servedShop) measureSavings() savingsRound {
	r := savingsRound{refusal: s.refusalCost(s.pool, s.pid, false)}

	service := cpuMeter(s.pid)
	redis := cpuMeter(s.stack.Redis().PID())
	broker := cpuMeter(s.brokerPIDs()...)
	completed, _ := s.purchaseRound(func(user string, _ bool) (string, error) { return s.reserve(user, false) })

	r.service = service() / completed
	r.redis = redis() / completed
	r.broker = broker() / completed

	return r
}

func (s servedShop) brokerPIDs() (pids []int) {
	for _, broker := range s.stack.Brokers() {
		pids = append(pids, broker.PID())
	}

	return pids
}

// cpuMeter returns a function that tells the CPU seconds that the processes have used since.
func cpuMeter(pids ...int) func() float64 {
	total := func() (seconds float64) {
		for _, pid := range pids {
			seconds += cpuSeconds(pid)
		}

		return seconds
	}
	before := total()

	return func() float64 { return total() - before }
}

// warmUpRounds keep most of the broker's just-in-time compilation out of its CPU time.
const warmUpRounds = 4

// TestBenchServiceSavings uses the load of http-cost, with no first attempt marked. It bounds Redis's CPU time per sold-out
// answer, and that of the service, Redis and the brokers per purchase. Each side has its own Redis, and the brokers' time
// includes their background work. A purchase whose message is left to the daemon adds CPU time, but does not count.
func TestBenchServiceSavings(t *testing.T) {
	host := benchpage.Host()
	_, released := stacktest.CheckOut(t, baselineCommit)

	open := func(program string) servedShop {
		s := openServedShop(t, program)
		s.sellOut()

		for range warmUpRounds {
			s.measureSavings()
		}

		return s
	}
	current, baseline := inTurns(httpRounds, open(stacktest.Program(t)), open(released), servedShop.measureSavings)

	var rows strings.Builder

	row := func(name, target string, figure func(savingsRound) float64) (ratio float64) {
		now := benchpage.Median(current, figure)
		before := benchpage.Median(baseline, figure)
		fmt.Fprintf(&rows, "| %s | %.1f µs | %.1f µs | %.2f | %s |\n", name, now*1e6, before*1e6, now/before, target)

		return now / before
	}

	refusal := row("per sold-out answer: Redis", fmt.Sprint(maxRefusalRatio, " or less"), func(r savingsRound) float64 { return r.refusal.redis })
	row("per sold-out answer: service", "", func(r savingsRound) float64 { return r.refusal.server })
	purchase := row("per purchase: service, Redis and brokers", fmt.Sprint(maxPurchaseRatio, " or less"), func(r savingsRound) float64 { return r.service + r.redis + r.broker })
	row("per purchase: service", "", func(r savingsRound) float64 { return r.service })
	row("per purchase: Redis", "", func(r savingsRound) float64 { return r.redis })
	row("per purchase: brokers", "", func(r savingsRound) float64 { return r.broker })

	t.Logf(`Medians of %d alternating runs of %s refusals and %s purchases by %d concurrent callers, on %s.

| CPU time | this version | %s | ratio | target |
|---|---|---|---|---|
%s`, httpRounds, benchpage.Number(httpRefusals / *shrink), benchpage.Number(httpBuyers / *shrink), httpCallers, host, baselineVersion, &rows)

	wantRatio(t, "Redis's CPU time per sold-out answer", refusal, maxRefusalRatio)
	wantRatio(t, "the CPU time per purchase", purchase, maxPurchaseRatio)
}

func wantRatio(t *testing.T, figure string, ratio, limit float64) {
	t.Helper()

	if met := ratio <= limit; !met { // NaN is a miss too
		t.Errorf("%s is %.2f times that of %s, want at most %.2f", figure, ratio, baselineVersion, limit)
	}
}

// With single sends, either slow broker needs 12 s for these units, which is well over gateway.queue_wait.
const (
	slowSaleBuyers = 4000
	slowSaleUnits  = 2400
)

var slowBrokers = []brokerPace{
	{name: "320 ms per request", latency: 320 * time.Millisecond},
	{name: "200 messages per second", perMessage: 5 * time.Millisecond},
}

// TestBenchServiceWithASlowBroker also bounds the time of the last order, against the baseline's service beside the current
// daemon. It fails if the baseline sheds nobody, because the broker was then not slow enough.
func TestBenchServiceWithASlowBroker(t *testing.T) {
	host := benchpage.Host()
	_, released := stacktest.CheckOut(t, baselineCommit)
	stack := durableStack(t)

	var (
		rows        strings.Builder
		comparisons []slowComparison
	)

	for _, pace := range slowBrokers {
		c := slowComparison{broker: pace.name}
		c.current, c.baseline = inTurns(*benchpage.Runs, stacktest.Program(t), released, func(program string) crowdResult {
			return sellSlowly(t, stack, pace, program)
		})

		comparisons = append(comparisons, c)
		rows.WriteString(c.row(c.current))
		t.Logf("%s: %s", baselineVersion, c.row(c.baseline))
	}

	benchpage.Publish(t, "http-slow-broker", fmt.Sprintf(`%s buyers and %s units, with one instance and no proxy, on %s. Runs per row: %d. Times are medians, and counts are totals.

| broker | shed for the send backlog | all SYSTEM_BUSY replies | first answer, P99 | last order after |
|---|---|---|---|---|
%s`, benchpage.Number(slowSaleBuyers), benchpage.Number(slowSaleUnits), host, *benchpage.Runs, &rows))

	for _, c := range comparisons {
		c.wantTargets(t)
	}
}

func sellSlowly(t *testing.T, stack *devstack.Stack, pace brokerPace, program string) (r crowdResult) {
	t.Helper()

	sold := t.Run(pace.name, func(t *testing.T) {
		settings := []string{"RECONCILER_ROCKETMQ_NAME_SERVERS=" + startSlowBrokers(t, stack, pace)}
		s := openCrowdedShop(t, stack, plainshop.Options{Settings: settings, GatewayProgram: program}, 1, slowSaleUnits)
		s.crowd.skipsPolls = true // the baseline's winners would poll until the daemon marks their orders

		r = s.sell(slowSaleBuyers)
	})
	if !sold {
		t.FailNow()
	}

	return r
}

// slowComparison is the sales of both versions with one kind of slow broker.
type slowComparison struct {
	broker            string
	current, baseline crowdResults
}

func shedForBacklog(r crowdResult) int { return r.shedReasons["send_backlog"] }

func (c slowComparison) row(runs crowdResults) string {
	busy := runs.total(func(r crowdResult) int { return r.busyReplies })

	return fmt.Sprintf("| %s | %s | %s | %.1f s | %.1f s |\n", c.broker,
		benchpage.Number(runs.total(shedForBacklog)), benchpage.Number(busy), runs.firstAnswer(99), runs.lastOrder())
}

func (c slowComparison) wantTargets(t *testing.T) {
	t.Helper()

	if c.baseline.total(shedForBacklog) == 0 {
		t.Errorf("%s: %s shed nobody, so the broker was not slow enough for a comparison", c.broker, baselineVersion)
	}

	// A buyer whom the backlog has delayed could also be shed under another reason.
	shed := c.current.byLabel(func(r crowdResult) map[string]int { return r.shedReasons })
	if shed != "none" {
		t.Errorf("%s: buyers were shed: %s", c.broker, shed)
	}

	wantRatio(t, c.broker+": the time until the last order", c.current.lastOrder()/c.baseline.lastOrder(), maxLastOrderRatio)
	c.current.wantAllAnswered(t)
}
