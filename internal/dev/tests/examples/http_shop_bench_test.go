//go:build bench && linux

package examples

import (
	"net/http"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/seckill/reconciler/internal/dev/demo/answercheck"
	"github.com/seckill/reconciler/internal/dev/devstack"
	"github.com/seckill/reconciler/internal/dev/devstack/benchpage"
	"github.com/seckill/reconciler/internal/dev/devstack/plainshop"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
)

// durableStack has a Redis of its own, and a PostgreSQL that syncs its commits.
func durableStack(t *testing.T) *devstack.Stack {
	t.Helper()

	return stacktest.PartlyOwn(t, devstack.Options{Redis: true, Postgres: true, PostgresSettings: []string{"fsync=on", "full_page_writes=on"}})
}

// crowdedShop is a plain shop with a daemon, gateways and one bucket on sale.
type crowdedShop struct {
	*plainshop.Shop
	t        *testing.T
	units    int
	gateways []*plainshop.Gateway
	crowd    httpCrowd
}

// openCrowdedShop returns once each instance has sold a unit of another SKU, so that no start-up is timed.
// With the built-in consumer, the apps use /v1/buy, as in the guide.
func openCrowdedShop(t *testing.T, stack *devstack.Stack, o plainshop.Options, instances, units int) *crowdedShop {
	t.Helper()

	s := &crowdedShop{Shop: plainshop.Open(t, stack, o), t: t, units: units}
	s.crowd.repeatsBuy = o.Consumer == plainshop.BuiltIn
	s.CreateSale(plainshop.SKU, units, 1)
	s.CreateSale(soldOutSKU, instances, 1)
	daemon := s.StartDaemon()

	for i := range instances {
		gateway := s.StartGateway()
		s.gateways = append(s.gateways, gateway)

		pool := &httpPool{addr: gateway.Addr}
		t.Cleanup(pool.close)
		s.crowd.instances = append(s.crowd.instances, pool)

		early := httpCrowd{instances: []*httpPool{pool}, skipsPolls: true}
		early.buy(newVisit(soldOutSKU, i, time.Now()))
	}

	s.awaitOrders(soldOutSKU, instances)
	daemon.Await("the scanner's first pass", func() bool {
		return saletest.Value[bool](t, s.DB, `SELECT EXISTS (SELECT FROM seckill.job WHERE name = 'scanner' AND last_success_at IS NOT NULL)`)
	})

	return s
}

func (s *crowdedShop) awaitOrders(sku string, orders int) {
	s.t.Helper()

	survivor := s.gateways[len(s.gateways)-1]
	survivor.Await("every unit has an order", func() bool {
		return saletest.Value[int](s.t, s.DB, `SELECT sold FROM stock WHERE sku_id = $1`, sku) == orders
	})
}

// crowdResult sums up a sale. Its lists have an entry for each call, buyer or winner.
type crowdResult struct {
	recovery

	buyers, units, unanswered, falseAnswers, busyReplies, noReplies int

	lags, untilFirst, untilFinal []time.Duration
	// From an order's commit until its buyer heard of it, and the part of that beyond one poll interval.
	untilHeard, beyondInterval []time.Duration
	lastOrder                  time.Duration

	busyKinds, shedReasons map[string]int

	baseline *crowdResult // the same sale with /v1/reserve and the inserting consumer, if it was played
}

// lag is how late the load generator was (P99), in the worse of the sale and its baseline.
func (r *crowdResult) lag() time.Duration {
	if r.baseline == nil {
		return benchpage.Percentile(r.lags, 99)
	}

	return max(benchpage.Percentile(r.lags, 99), r.baseline.lag())
}

// sell lets in more buyers than there are units, and waits for all orders.
func (s *crowdedShop) sell(buyers int) crowdResult {
	s.t.Helper()

	visits := s.crowd.run(buyers)
	s.awaitOrders(plainshop.SKU, s.units)

	return s.sumUp(visits)
}

func (s *crowdedShop) sumUp(visits []*visit) crowdResult {
	r := crowdResult{buyers: len(visits), units: s.units}
	history := answercheck.History{Orders: s.Orders(), Reasons: []answercheck.Reason{{Code: answercheck.SoldOut}}}
	committed := map[string]time.Time{}

	for _, order := range history.Orders {
		committed[order.RequestID] = order.Committed
		r.lastOrder = max(r.lastOrder, order.Committed.Sub(visits[0].due))
	}

	for _, v := range visits {
		history.Clicks = append(history.Clicks, v.Click)
		r.addVisit(v, committed[v.RequestID])
	}

	for _, violation := range answercheck.Check(history).Violations {
		switch violation.Rule {
		case answercheck.NoLateAnswer: // untilHeard measures this
		case answercheck.FinalAnswer:
			if !s.crowd.skipsPolls || len(violation.Orders) == 0 || !violation.Answer.Accepted() {
				r.unanswered++
			}
		default:
			r.falseAnswers++
			s.t.Log(violation)
		}
	}

	r.busyKinds = s.counters("seckill_gateway_http_busy_total")
	r.shedReasons = s.counters("seckill_requests_shed_total")

	return r
}

func (r *crowdResult) addVisit(v *visit, committed time.Time) {
	r.busyReplies += v.busyReplies()
	r.noReplies += v.noReplies
	r.lags = append(r.lags, v.lags...)
	r.untilFirst = append(r.untilFirst, v.untilFirstAnswer())
	r.untilFinal = append(r.untilFinal, v.untilLastAnswer())

	if !committed.IsZero() {
		delay := max(v.Last().Heard.Sub(committed), 0)
		r.untilHeard = append(r.untilHeard, delay)
		r.beyondInterval = append(r.beyondInterval, max(delay-v.pollInterval, 0))
	}
}

// counters adds up a metric of the gateways, by the value of its only label.
func (s *crowdedShop) counters(name string) map[string]int {
	sums := map[string]int{}

	for _, gateway := range s.gateways {
		response, err := http.Get("http://" + gateway.MetricsAddr + "/metrics")
		if err != nil {
			s.t.Fatal(err)
		}

		parser := expfmt.NewTextParser(model.UTF8Validation)
		families := must(parser.TextToMetricFamilies(response.Body))
		response.Body.Close()

		for _, series := range families[name].GetMetric() {
			sums[series.GetLabel()[0].GetValue()] += int(series.GetCounter().GetValue())
		}
	}

	return sums
}

// crowdResults are several runs of one sale.
type crowdResults []crowdResult

func (runs crowdResults) total(count func(crowdResult) int) (sum int) {
	for _, r := range runs {
		sum += count(r)
	}

	return sum
}

func (runs crowdResults) unanswered() int {
	return runs.total(func(r crowdResult) int { return r.unanswered })
}

func (runs crowdResults) falseAnswers() int {
	return runs.total(func(r crowdResult) int { return r.falseAnswers })
}

// seconds is the median over the runs of a percentile.
func (runs crowdResults) seconds(percent float64, times func(crowdResult) []time.Duration) float64 {
	return benchpage.Median(runs, func(r crowdResult) float64 { return benchpage.Percentile(times(r), percent).Seconds() })
}

func (runs crowdResults) firstAnswer(percent float64) float64 {
	return runs.seconds(percent, func(r crowdResult) []time.Duration { return r.untilFirst })
}

func (runs crowdResults) callsPerBuyer() float64 {
	return benchpage.Median(runs, func(r crowdResult) float64 { return float64(len(r.lags)) / float64(r.buyers) })
}

func (runs crowdResults) lastOrder() float64 {
	return benchpage.Median(runs, func(r crowdResult) float64 { return r.lastOrder.Seconds() })
}

func (runs crowdResults) wantAllAnswered(t *testing.T) {
	t.Helper()

	if runs.unanswered() > 0 || runs.falseAnswers() > 0 {
		t.Errorf("%d buyers without an answer and %d false answers, want none", runs.unanswered(), runs.falseAnswers())
	}
}
