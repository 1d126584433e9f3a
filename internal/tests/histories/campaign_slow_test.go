//go:build slow

package histories

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

var campaigns = flag.Uint64("campaigns", 2, "how many random campaigns to play")

// A campaign is a day of two activities whose SKUs share one consumer. Nothing in it needs an operator, so any
// notification, task or warning breaks a rule.
type campaign struct {
	*day
	articles []*article
	ended    map[string]bool // by activity
}

// An article is one SKU, with its own ledger.
type article struct {
	activity, sku string
	granted       int64
}

// campaignEvents apply to all SKUs, unless the option activity or sku narrows them.
var campaignEvents = map[string]func(*campaign, step){
	"wait":    func(c *campaign, s step) { c.pass(c.span(s.subject())) },
	"rush":    eachArticle((*campaign).sellOut),
	"cancel":  eachArticle(func(c *campaign, a *article, _ step) { c.cancelOne(a) }),
	"pay":     eachArticle((*campaign).payLate),
	"supply":  eachArticle((*campaign).addStock), // units=3 [killed=1]
	"roll":    (*campaign).rollActivity,          // activity=a0 [killed=3]
	"end":     (*campaign).endActivity,           // activity=a0
	"restart": (*campaign).restart,               // after=1s [killed=1]
}

func TestSlowRandomCampaigns(t *testing.T) {
	t.Parallel()
	playRandom(t, *campaigns, randomCampaign)
}

func randomCampaign(seed uint64) history {
	d := &dice{Rand: rand.New(rand.NewPCG(seed, 2))}
	skus := pick(d, 4, 7)
	shop := stepf("campaign skus=%d pace=%d polls=5s", skus, pick(d, 2, 40)).with("consumer", pick(d, "", "unchanged"))
	h := history{shop, {"rush"}}
	for range 4 + d.IntN(4) {
		h = append(h, stepf("wait %ds", 1+d.IntN(25)))
		h = append(h, pick(d,
			parse("cancel\nwait 25s\nrush"), parse("cancel\nwait 25s\nrush\nwait 5s\npay"), parse("pay"),
			history{stepf("supply sku=s%d units=3 killed=%d", d.IntN(skus), d.IntN(2))},
			history{stepf("roll activity=a%d killed=%d", d.IntN(2), d.IntN(7))},
			history{stepf("end activity=a%d", d.IntN(2))},
			history{stepf("restart after=%s killed=%d", pick(d, "1s", "1s", "2h"), d.IntN(3))},
		)...)
	}
	return h
}

func playCampaign(d *day, h history) {
	c := &campaign{day: d, ended: map[string]bool{}}
	c.open(h[0])
	d.startDaemon()
	defer func() { d.stopDaemon() }()
	time.Sleep(shopsOffset)
	for _, s := range h[1:] {
		d.notef("%s", s)
		d.setClocks()
		campaignEvents[s.verb()](c, s)
	}
	c.pass(twoComparisons)
	c.judgeAtRest()
}

func (c *campaign) open(s step) {
	c.played = history{s}
	c.sale = s
	c.configure(s)
	c.settings.Returns.Enabled = true
	specs := map[string][]sales.Spec{}
	for i := range s.number("skus") {
		a := &article{activity: fmt.Sprint("a", i%2), sku: fmt.Sprint("s", i), granted: 3 + i%5}
		spec := saleOf(1, a.granted, 1+a.granted/6)
		spec.ActivityID, spec.SKUID = a.activity, a.sku
		c.articles = append(c.articles, a)
		specs[a.activity] = append(specs[a.activity], spec)
	}
	for _, ofActivity := range specs {
		c.command(s, func(ctx context.Context, m *sales.Manager) error { return m.CreateAll(ctx, ofActivity, person, nil) })
	}
}

// command runs an operator's command. One that is killed halfway is run again, and must then succeed.
func (c *campaign) command(s step, run func(context.Context, *sales.Manager) error) {
	attempt := func(s step) string {
		return c.inDaemon(person, s, func(ctx context.Context, cli *daemon.Daemon) (any, error) { return "done", run(ctx, manager(cli)) })
	}
	outcome := attempt(s)
	if failed(outcome) && c.processes[person].daemon == nil {
		c.notef("killed: %s", outcome)
		c.pass(2 * time.Second)
		outcome = attempt(s.with("killed", ""))
	}
	c.expectf(!failed(outcome), "step: a command fails in a healthy shop: %s: %s", s, outcome)
}

// pass lets the consumer work for that long.
func (c *campaign) pass(span time.Duration) {
	for end := time.Now().Add(span); time.Now().Before(end); sleepUntilOffset(shopsOffset) {
		c.setClocks()
		c.played = append(c.played, step{"second"})
		backlog := c.backlog()
		for _, r := range backlog[:min(len(backlog), int(c.sale.number("pace")))] {
			c.consume(r)
		}
		if c.second()%lookEvery == 0 {
			c.exec(`UPDATE seckill.lease SET heartbeat_at = now()`)
		}
	}
}

func eachArticle(do func(*campaign, *article, step)) func(*campaign, step) {
	return func(c *campaign, s step) {
		for _, a := range c.articles {
			if cmp.Or(s.option("activity"), a.activity) == a.activity && cmp.Or(s.option("sku"), a.sku) == a.sku {
				do(c, a, s)
			}
		}
	}
}

// current is the version that gateways sell.
func (c *campaign) current(a *article) reservation.VersionID {
	version, err := c.redis.Get(c.ctx, reservation.CurrentVersionKey(a.activity)).Int64()
	c.must(err)
	return reservation.VersionID{ActivityID: a.activity, SKUID: a.sku, Version: version}
}

func (c *campaign) available(v reservation.VersionID) (units, buckets int64) {
	for ; ; buckets++ {
		n, err := c.redis.HGet(c.ctx, v.Scope(buckets).StockKey(), "available").Int64()
		if err != nil {
			return units, buckets
		}
		units += n
	}
}

func (c *campaign) sellOut(a *article, _ step) {
	v := c.current(a)
	units, buckets := c.available(v)
	for tries := 0; units > 0 && tries < 40 && !c.ended[a.activity]; tries++ {
		c.buyers++
		answer := c.reserve(stepf("reserve r%[1]d user=%[1]d activity=%s sku=%s version=%d buckets=%d", c.buyers, a.activity, a.sku, v.Version, buckets))
		if strings.HasPrefix(answer, "QUEUED") {
			c.queued++
			units--
		} else {
			c.purchases = c.purchases[:len(c.purchases)-1]
		}
	}
}

// changeOne applies a function of the shop to the article's oldest order of that status, in the current version.
func (c *campaign) changeOne(a *article, function, status string) (found bool) {
	return c.exec(`SELECT shop.`+function+`(order_id) FROM (
		SELECT order_id FROM shop.orders WHERE sku_id = $1 AND activity_version = $2 AND status = $3 ORDER BY user_id::int LIMIT 1) AS oldest`,
		a.sku, c.current(a).Version, status) > 0
}

func (c *campaign) cancelOne(a *article) bool { return c.changeOne(a, "cancel_order", "CREATED") }

// payLate pays the oldest cancelled order. Another is cancelled first, so that the shop has stock for it.
func (c *campaign) payLate(a *article, _ step) {
	if c.cancelOne(a) {
		c.changeOne(a, "pay_order", "CANCELLED")
	}
}

func (c *campaign) addStock(a *article, s step) {
	if c.ended[a.activity] {
		return
	}
	request := transfer.SupplyRequest{Key: c.current(a), Units: s.number("units"), Actor: person, Reason: fmt.Sprint("delivery ", c.second())}
	a.granted += request.Units
	c.command(s, func(ctx context.Context, m *sales.Manager) error {
		_, err := m.Supply(ctx, sales.Supply{SupplyRequest: request})
		return err
	})
}

func (c *campaign) rollActivity(s step) {
	if c.ended[s.option("activity")] {
		return
	}
	c.pass(backOnSale) // an order that still waits for a unit when its version closes needs an operator
	c.command(s, func(ctx context.Context, m *sales.Manager) error {
		_, err := m.Roll(ctx, sales.Roll{ActivityID: s.option("activity"), Reconcile: c.settings.Reconcile}, person, reason)
		return err
	})
}

func (c *campaign) endActivity(s step) {
	if c.ended[s.option("activity")] {
		return
	}
	c.ended[s.option("activity")] = true
	var versions []reservation.VersionID
	eachArticle(func(c *campaign, a *article, _ step) { versions = append(versions, c.current(a)) })(c, s)
	c.command(s, func(ctx context.Context, m *sales.Manager) error {
		_, err := m.SetTimes(ctx, versions, sales.Times{Ends: &sales.Instant{At: time.Now().Truncate(time.Millisecond)}}, person, reason)
		return err
	})
}

func (c *campaign) restart(s step) {
	away := c.span(s.option("after"))
	if away > time.Minute {
		c.pass(time.Minute) // or buyers and orders would really wait that long
	}
	c.awaitCrash(s, c.pass)
	c.replaceDaemon(away)
}

func (c *campaign) judgeAtRest() {
	c.opened = column[string](c.world, `SELECT concat_ws(' ', kind, cause, scope) FROM seckill.manual_task`)
	calls := slices.DeleteFunc(c.phone.heard(), func(one call) bool { return one.Level == good })
	c.expectf(len(c.opened) == 0, "calls: a task opens in a healthy campaign: %v", c.opened)
	c.expectf(len(calls) == 0, "calls: a healthy campaign sends a notification: %v", calls)
	c.expectf(c.warnings.Load() == 0, "calls: a healthy campaign logs warnings: %d", c.warnings.Load())
	h := c.headline()
	c.expectf(h.Level == good, "calls: the status of a healthy campaign is not good: %s", h)

	verdicts, sold := c.verdicts(), map[string]int64{}
	for _, r := range c.purchases {
		v, status := verdicts[r.id], c.redis.status(r)
		c.expectf(v.ordered() || status == "RELEASED", "stock: a reservation stays undecided: %s is %s", r.name, status)
		if v.active() {
			sold[r.scope.SKUID]++
			c.expectf(status == "ORDER_CREATED", "stock: an order has no unit: %s in %s", r.name, r.scope)
		}
	}
	for _, a := range c.articles {
		units, _ := c.available(c.current(a))
		left := a.granted - sold[a.sku]
		c.expectf(units == left || c.ended[a.activity] && units < left, "stock: Redis differs from the ledger: %s has %d available, and %d are left", a.sku, units, left)
	}
}
