//go:build slow

package histories

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/dev/demo/shop"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/reservation"
)

var campaigns = flag.Uint64("campaigns", 2, "how many random campaigns to play")

// A campaign is a simulation of two activities whose SKUs share one consumer. Outside an incident nothing in it needs an
// operator, so any notification, task or warning breaks a rule.
type campaign struct {
	*simulation
	bystanders
	articles       []*article
	endedAt        map[string]time.Time // by activity
	rolledAt       map[string]time.Time // by activity
	lostUnstored   map[string]bool      // activities that Redis lost right after a roll
	onSaleAtLoss   map[string]int64     // by SKU, if Redis lost it after it had drained
	declined       map[*purchase]bool   // by the consumer, permanently
	rejected       map[*purchase]bool   // those of them that it marked as rejected
	forgotten      map[*purchase]bool   // lost by Redis, and not restored by a rebuild
	lockout        time.Duration        // for which the last roll stopped its activity
	warningsJudged int64
	recoveredAt    time.Time // the end of the last incident
	limitUsedUntil time.Time // when the releases after a faulty consumer leave the window

	dueReminders      []bool // for each notification so far
	remindersFollowed int    // how many of them the operator has acted on
	longPauseSeenAt   time.Time
}

// An article is one SKU, with its own ledger.
type article struct {
	activity, sku   string
	opened, granted int64
	movedBack       int64 // units that late payments of earlier rounds have taken from the current round's row
	notAdded        int64 // delivered goods that have replaced those units
	pausedAt        time.Time
	pauses
}

// campaignEvents apply to all SKUs, unless the option activity or sku narrows them.
var campaignEvents = map[string]func(*campaign, step){
	"wait":    func(c *campaign, s step) { c.pass(c.span(s.subject())) },
	"rush":    eachArticle((*campaign).sellOut),
	"cancel":  eachArticle(func(c *campaign, a *article, _ step) { c.cancelOne(a) }),
	"pay":     eachArticle((*campaign).payLate),
	"supply":  eachArticle((*campaign).addStock), // units=3 [killed=1]
	"offer":   func(c *campaign, _ step) { c.addLeftovers() },
	"restart": (*campaign).restart,      // after=1s [killed=1]
	"outage":  (*campaign).stopConsumer, // first=a0 then=a1

	// These need the option activity.
	"pause":   (*campaign).pause,
	"resume":  (*campaign).resume,
	"roll":    (*campaign).rollActivity, // [queued=8] [killed=3] [abandoned=1] [paid=1|moved] [pulled=1]
	"end":     (*campaign).endActivity,
	"decline": (*campaign).declineFew, // fault=dropped_by_consumer|reject_without_claim [buyers=12]
	"skip":    (*campaign).skipMany,
	"miss":    (*campaign).skipOnce,
	"drop":    (*campaign).failQueues,  // faulty=1 queues=3 buyers=24 waves=4 [unpaid=4]
	"lose":    (*campaign).loseBuckets, // [bucket=0] [queued=8] [after=70s] [interrupted=4 | killed=5]
}

func TestSlowRandomCampaigns(t *testing.T) {
	t.Parallel()
	playRandom(t, *campaigns, randomCampaign)
}

var campaignVariants = []variant{
	{"consumer", []string{"", "unchanged"}},
	{"table", []string{"", "", "own"}},
	{"evicted", []string{"", "", "before"}}, // Redis evicted a key before the sales were created
}

func randomCampaign(seed uint64) history {
	d := &dice{Rand: rand.New(rand.NewPCG(seed, 2))}
	skus := pick(d, 4, 7)
	h := history{d.vary(stepf("campaign skus=%d pace=%d polls=5s", skus, pick(d, 2, 40)), campaignVariants), {"rush"}}
	for range 4 + d.IntN(4) {
		h = append(h, stepf("wait %ds", 1+d.IntN(25)))
		h = append(h, d.campaignSteps(d.IntN(skus))...)
	}
	return h
}

// campaignSteps draws what happens next to a SKU or its activity.
func (d *dice) campaignSteps(sku int) history {
	whole := fmt.Sprint(" activity=a", sku%2)
	one := fmt.Sprint(whole, " sku=s", sku)
	decline := "decline" + whole + " fault=" + pick(d, "dropped_by_consumer", "reject_without_claim") + pick(d, "", "", " buyers=7", " buyers=12")
	roll := d.drawRoll(whole, decline)
	var switches strings.Builder
	for range 2 + d.IntN(5) {
		switches.WriteString(pick(d, "pause", "resume") + pick(d, one, whole) + "\n")
	}
	return parse(pick(d,
		"cancel\nwait 25s\nrush", "cancel\nwait 25s\nrush\nwait 5s\npay", "pay",
		"cancel\nwait 25s\nrush\nwait 5s\n"+decline+" expiry=4m\npay\nwait 250s",
		fmt.Sprint("supply", one, " units=3 killed=", d.IntN(2)),
		fmt.Sprint(roll, " killed=", d.IntN(7)), roll+pick(d, "", " abandoned=1"),
		"end"+whole+pick(d, "", "\npay"),
		fmt.Sprintf("restart after=%s killed=%d", pick(d, "1s", "1s", "2h"), d.IntN(3)),
		switches.String(), "pause"+one+"\n"+switches.String(), decline,
		fmt.Sprint("lose", whole, pick(d, "", " bucket=0"), pick(d, "", " queued=8"), pick(d, "", " after=70s"),
			pick(d, fmt.Sprint(" interrupted=", d.IntN(8)), fmt.Sprint(" killed=", d.IntN(12)))),
		pick(d, "skip"+whole, fmt.Sprintf("outage first=a%d then=a%d", sku%2, 1-sku%2)),
		fmt.Sprint("drop", whole, pick(d, " faulty=1 queues=3", " faulty=3 queues=8", " faulty=1 queues=25 unpaid=4"), pick(d, " buyers=150 waves=1", " buyers=24 waves=4")),
	))
}

func playCampaign(d *simulation, h history) {
	c := &campaign{
		simulation: d, endedAt: map[string]time.Time{}, rolledAt: map[string]time.Time{}, lostUnstored: map[string]bool{},
		declined: map[*purchase]bool{}, rejected: map[*purchase]bool{}, forgotten: map[*purchase]bool{}, onSaleAtLoss: map[string]int64{},
	}
	c.open(h[0])
	c.openGateways()
	d.startDaemon()
	defer func() { d.stopDaemon() }()
	time.Sleep(shopsOffset)
	for _, s := range h[1:] {
		d.notef("%s", s)
		d.setClocks()
		c.amongBuyers(s, campaignEvents[s.verb()])
		c.judgeStates()
		if len(c.breaks) > 0 {
			return
		}
	}
	c.pass(twoReconciliations)
	c.resumeAll(step{"resume"})
	c.awaitApps()

	before := c.ledger.offeredAgain
	c.addLeftovers()
	if c.ledger.offeredAgain > before {
		c.pass(twoReconciliations)
	}

	c.judgeAtRest()
	c.judgeAnswers()
	c.judgeFigures()
}

func (c *campaign) open(s step) {
	c.played = history{s}
	c.sale = s
	c.mishandled = map[*purchase]shop.Fault{}
	c.configure(s)
	c.settings.Returns.Enabled = true
	if c.has("evicted", "before") {
		c.evictForeignKey()
	}
	specs := map[string][]sales.Spec{}
	for i := range s.number("skus") {
		a := &article{activity: fmt.Sprint("a", i%2), sku: fmt.Sprint("s", i), opened: 3 + i%5, granted: 3 + i%5}
		spec := saleOf(1, a.granted, 1+a.granted/6)
		spec.ActivityID, spec.SKUID = a.activity, a.sku
		c.articles = append(c.articles, a)
		specs[a.activity] = append(specs[a.activity], spec)
	}
	for _, ofActivity := range specs {
		outcome := c.invoke(s, func(ctx context.Context, m *sales.Manager) error {
			return m.CreateAll(ctx, ofActivity, operatorName, nil)
		})
		c.expectf(!failed(outcome), "step: a sale cannot be created: %s", outcome)
	}
	if c.has("table", "own") {
		c.exec(`DELETE FROM seckill.reference_version`)
	}
}

func (c *campaign) evictForeignKey() {
	c.must(c.redis.Set(c.ctx, "cached", "page", time.Hour).Err())
	c.must(c.redis.Do(c.ctx, "config", "set", "maxmemory-policy", "volatile-ttl", "maxmemory", 1).Err())
	c.expectf(c.redis.Exists(c.ctx, "cached").Val() == 0, "day: Redis has evicted nothing")
	c.must(c.redis.Do(c.ctx, "config", "set", "maxmemory-policy", "noeviction", "maxmemory", 0).Err())
}

type operation func(context.Context, *sales.Manager) error

func (c *campaign) invoke(s step, run operation) string {
	c.setClocks()
	return c.inDaemon(operatorName, s, func(ctx context.Context, cli *daemon.Daemon) (any, error) { return "done", run(ctx, manager(cli)) })
}

// attempt runs an operator's command while the consumer works.
func (c *campaign) attempt(s step, run operation) string {
	outcome := make(chan string, 1)
	time.AfterFunc(operatorsOffset-shopsOffset, func() { outcome <- c.invoke(s, run) })
	sleepUntilOffset(shopsOffset)
	for len(outcome) == 0 {
		if c.stopped(s) {
			c.lockout += time.Second
		}
		c.pass(time.Second)
	}
	c.setClocks()
	return <-outcome
}

// command is an attempt that must succeed. One that is killed halfway is run again.
func (c *campaign) command(s step, run operation) {
	outcome := c.attempt(s, run)
	if failed(outcome) && c.processes[operatorName].daemon == nil {
		c.notef("killed: %s", outcome)
		c.lockout = 0 // the limits apply to each run of a command
		c.pass(time.Second)
		outcome = c.attempt(s.with("killed", ""), run)
	}
	c.expectf(!failed(outcome), "step: a command fails in a healthy shop: %s: %s", s, outcome)
}

// pass lets the consumer work for that long.
func (c *campaign) pass(span time.Duration) {
	for end := time.Now().Add(span); time.Now().Before(end); sleepUntilOffset(shopsOffset) {
		c.setClocks()
		c.played = append(c.played, step{"second"})
		c.noteReminders()
		c.serveBuyers()
		backlog := c.backlog()
		for _, r := range backlog[:min(len(backlog), int(c.sale.number("pace")))] {
			if !c.stands("consumer") {
				c.consume(r)
			}
		}
		if c.second()%pollInterval == 0 {
			c.exec(`UPDATE seckill.lease SET heartbeat_at = now()`)
			if !c.killed.Load() {
				h := c.summary()
				c.judgeAllClear(h)
				c.judgeQueue(h)
			}
		}
	}
}

func (c *campaign) chosen(s step) []*article {
	return slices.DeleteFunc(slices.Clone(c.articles), func(a *article) bool {
		return cmp.Or(s.option("activity"), a.activity) != a.activity || cmp.Or(s.option("sku"), a.sku) != a.sku
	})
}

func eachArticle(do func(*campaign, *article, step)) func(*campaign, step) {
	return func(c *campaign, s step) {
		for _, a := range c.chosen(s) {
			do(c, a, s)
		}
	}
}

// current is the version that gateways sell.
func (c *campaign) current(a *article) reservation.VersionID {
	version, err := c.redis.Get(c.ctx, reservation.DefaultKeyspace.CurrentVersion(a.activity)).Int64()
	c.must(err)
	return reservation.VersionID{ActivityID: a.activity, SKUID: a.sku, Version: version}
}

func (c *campaign) available(v reservation.VersionID) (units, buckets int64) {
	for ; ; buckets++ {
		n, err := c.redis.HGet(c.ctx, reservation.DefaultKeyspace.Stock(v.Scope(buckets)), "available").Int64()
		if err != nil {
			return units, buckets
		}
		units += n
	}
}

func (c *campaign) sellOut(a *article, s step) {
	units, _ := c.available(c.current(a))
	entrance := c.freshGateway(c.span(cmp.Or(s.option("expiry"), c.expiry().String())))
	for tries := 0; units > 0 && tries < 80 && c.onOffer(a); tries++ {
		c.buyers++
		if c.click(entrance, a.activity, a.sku, c.buyers).Accepted() {
			c.queued++
			units--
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

// payLate pays the oldest cancelled order. The shop has stock for it if a declined buyer holds a unit that no other order
// waits for. Otherwise another order is cancelled first.
func (c *campaign) payLate(a *article, _ step) {
	version, verdicts := c.current(a), c.verdicts()
	var spare int
	for _, r := range c.purchases {
		switch status := c.redis.status(r); {
		case r.scope.VersionID() != version:
		case c.declined[r] && status != "RELEASED" && status != "":
			spare++
		case verdicts[r.id].active() && status == "":
			spare--
		}
	}
	if available, _ := c.available(version); spare > 0 && available == 0 || c.cancelOne(a) {
		c.changeOne(a, "pay_order", "CANCELLED")
	}
}

func (c *campaign) addStock(a *article, s step) {
	if c.ended(a.activity) {
		return
	}
	request := transfer.SupplyRequest{Key: c.current(a), Units: s.number("units"), Actor: operatorName, Reason: fmt.Sprint("delivery ", c.second())}
	a.granted += request.Units
	if c.has("table", "own") {
		c.exec(`UPDATE shop.stock SET total = total + $3 WHERE sku_id = $1 AND activity_version = $2`, a.sku, request.Key.Version, request.Units)
	}
	var added int64
	c.command(s, func(ctx context.Context, m *sales.Manager) (err error) {
		added, err = addWhatFits(ctx, m, request, a.movedBack-a.notAdded)
		return err
	})
	a.notAdded += request.Units - added
}

// addWhatFits adds fewer units if the command refuses, but at most so many fewer as the row may lack. The rest of the delivery
// replaces withheld units, so all of it must still go on sale.
func addWhatFits(ctx context.Context, m *sales.Manager, request transfer.SupplyRequest, lacking int64) (added int64, _ error) {
	for least := request.Units - lacking; request.Units > 0; request.Units-- {
		_, err := m.Adjustment(ctx, sales.Adjustment{SupplyRequest: request})
		if request.Units == least || !errors.Is(err, pgstore.ErrTotalNotRaised) {
			return request.Units, err
		}
	}

	return 0, nil
}

// crowd spreads about that many new units over the chosen SKUs that are on offer, and returns the buyers who queue for them.
func (c *campaign) crowd(s step, units int) []*purchase {
	open := slices.DeleteFunc(c.chosen(s), func(a *article) bool { return !c.onOffer(a) })
	before := len(c.purchases)
	for _, a := range open {
		c.addStock(a, stepf("supply units=%d", max(units/len(open), 1)))
	}
	for _, a := range open {
		c.sellOut(a, s)
	}
	return slices.Clone(c.purchases[before:])
}

func (c *campaign) ended(activityID string) bool { return !c.endedAt[activityID].IsZero() }

func (c *campaign) endActivity(s step) {
	if c.ended(s.option("activity")) {
		return
	}
	c.endedAt[s.option("activity")] = time.Now()
	var versions []reservation.VersionID
	eachArticle(func(c *campaign, a *article, _ step) { versions = append(versions, c.current(a)) })(c, s)
	c.command(s, func(ctx context.Context, m *sales.Manager) error {
		_, err := m.SetTimes(ctx, versions, sales.RescheduleRequest{Times: sales.Times{Ends: &sales.Instant{At: time.Now().Truncate(time.Millisecond)}}, Actor: operatorName, Reason: reason})
		return err
	})
}

func (c *campaign) restart(s step) {
	away := c.span(s.option("after"))
	if away > time.Minute {
		c.pass(time.Minute) // or buyers and orders would really wait that long
		c.awaitAnswers()
		c.judgeQuiet()
	}
	c.awaitCrash(s, c.pass)
	c.replaceDaemon(away)
	if away > time.Minute && slices.ContainsFunc(c.articles, c.heldBack) {
		c.expectReminder()
	}
}

// addLeftovers follows the notices, after which every granted unit must be sold or on sale.
func (c *campaign) addLeftovers() {
	c.setClocks()
	before := maps.Clone(c.addedAgain)
	outcome := c.offerLeftovers(step{"offer"})
	c.notef("offer: %s", outcome)
	c.expectf(!failed(outcome), "step: a command fails in a healthy shop: %s", outcome)

	// After an adjustment, the report follows Redis again.
	maps.DeleteFunc(c.onSaleAtLoss, func(sku string, _ int64) bool { return c.addedAgain[sku] != before[sku] })
}

func (c *campaign) judgeAtRest() {
	c.judgeQuiet()
	h := c.summary()
	c.expectf(h.Level == good, "calls: the status of a healthy campaign is not good: %s", h)

	verdicts, sold := c.verdicts(), map[string]int64{}
	for _, r := range c.purchases {
		v, status := verdicts[r.id], c.redis.status(r)
		c.expectf(v.ordered() || status == "RELEASED" || c.forgotten[r], "stock: a reservation stays undecided: %s is %s", r.name, status)
		c.expectf(v.ordered() || c.declined[r], "queue: a queued buyer loses the purchase: %s in %s", r.name, r.scope)
		if v.active() {
			sold[r.scope.SKUID]++
			rolled := r.scope.Version < c.current(&article{activity: r.scope.ActivityID}).Version // the sum below counts its unit
			c.expectf(status == "ORDER_CREATED" || c.forgotten[r] || rolled && status == "", "stock: an order has no unit: %s in %s", r.name, r.scope)
		}
	}
	for _, a := range c.articles {
		units, _ := c.available(c.current(a))
		left := a.granted - sold[a.sku]
		c.expectf(units == left || (c.ended(a.activity) && units < left), "stock: Redis differs from the ledger: %s has %d available, and %d are left", a.sku, units, left)
	}
}
