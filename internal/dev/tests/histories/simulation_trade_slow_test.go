//go:build slow

package histories

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/dev/demo/shop"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// trade is what the shop does all day, whatever else happens.
type trade struct {
	sale step // with the shop's variants

	fate       string    // of all sends
	skipping   string    // the consumer's fault with every message
	loseNext   bool      // the broker loses the next message
	lullUntil  time.Time // no buyer comes
	hurryUntil time.Time // an order is cancelled each second
	slowOrders int64     // so many of the next orders come long after the counter has moved
	closing    bool      // it is evening: nobody cancels or declines any more
	ambush     func()    // it happens when Redis next offers a unit, before a buyer takes it

	idleMembers bool // a stopped consumer stays in its group

	faults     []fault
	planned    []plan
	ordering   map[*purchase]bool       // the counter has moved, and the order is still to come
	mishandled map[*purchase]shop.Fault // the consumer treats the next copy as it did the first

	buyers, queued, refused int
	consumed                int64
}

// A plan is something that the shop does later.
type plan struct {
	at time.Time
	do func()
}

const (
	wave         = 45 // the number of seconds between two runs of the shop's job that cancels unpaid orders
	restockDelay = time.Minute
	orderDelay   = 40 * time.Second
)

func (d *simulation) openShop(sale step) {
	d.play(sale)
	d.exec(`ALTER TABLE shop.orders DROP CONSTRAINT orders_status_check`) // a shop may invent a status
	d.trade = trade{sale: sale, ordering: map[*purchase]bool{}, mishandled: map[*purchase]shop.Fault{}}
	d.followGateways()
	d.openStorefront(d.refusalsDue, activity)
}

func (d *simulation) after(span time.Duration, do func()) {
	d.planned = append(d.planned, plan{time.Now().Add(span), do})
}

// trading is one second: orders are cancelled, a buyer comes, and the consumer works.
func (d *simulation) trading() {
	for _, p := range slices.Clone(d.planned) {
		if !time.Now().Before(p.at) {
			p.do()
		}
	}
	d.planned = slices.DeleteFunc(d.planned, func(p plan) bool { return !time.Now().Before(p.at) })
	if d.second()%wave == wave-1 && !d.closing {
		d.cancel(d.sale.number("unpaid"), d.sale.option("restock"))
	}
	if time.Now().Before(d.hurryUntil) {
		d.cancel(1, d.sale.option("restock"))
	}
	if d.ambush != nil && d.count().offered > 0 {
		d.ambush()
		d.ambush = nil
	}
	if time.Now().After(d.lullUntil) {
		d.buy()
	}
	d.serveApps()
	backlog := d.backlog()
	if pace := int(d.sale.number("pace")); pace > 0 {
		backlog = backlog[:min(len(backlog), pace)]
	}
	for _, r := range backlog {
		if !d.stands("consumer") {
			d.consume(r)
		}
	}
}

func (d *simulation) buy() {
	d.buyers++
	if !d.arrive().Accepted() {
		return
	}
	r := d.purchases[len(d.purchases)-1]
	d.queued++
	d.judgeTurn(r)
	if d.loseNext {
		r.messages, d.loseNext = nil, false
	}
}

// backlog lists the buyers whose message waits for the consumer.
func (d *simulation) backlog() []*purchase {
	return slices.DeleteFunc(slices.Clone(d.purchases), func(r *purchase) bool { return !r.queued() || d.ordering[r] })
}

// mishandle has the consumer acknowledge a message without a claim. It does the same with each early resend.
func (d *simulation) mishandle(r *purchase, fault shop.Fault) {
	d.deliverWith(fault, r)
	d.mishandled[r] = fault
}

func (d *simulation) resentEarly(r *purchase) bool {
	return d.redis.HGet(d.ctx, reservation.DefaultKeyspace.Reservation(r.scope, r.id), "reconciler/early_since").Val() != ""
}

func (d *simulation) deliverWith(fault shop.Fault, r *purchase) {
	deliver(d.world, stepf("deliver %s to=%s fault=%s", r.name, shop.Unmodified, fault), r)
}

func (d *simulation) consume(r *purchase) {
	if fault, again := d.mishandled[r]; again && d.resentEarly(r) {
		d.deliverWith(fault, r)

		return
	}

	delete(d.mishandled, r)

	d.consumed++
	switch declined := d.consumed%10 < d.sale.number("declines") && !d.closing; {
	case d.skipping == string(shop.RejectClaimed):
		deliver(d.world, stepf("deliver %s to=%s fault=%s", r.name, shop.Claiming, shop.RejectClaimed), r)
	case d.skipping != "":
		d.deliverWith(shop.Fault(d.skipping), r)
	case declined && d.has("consumer", "unchanged"):
		d.mishandle(r, shop.Dropped)
	case declined:
		deliver(d.world, stepf("deliver %s to=%s fault=%s", r.name, shop.Claiming, shop.RejectClaimed), r)
	case d.slowOrders > 0 && d.moveCounter(r.scope.Version, +1):
		d.slowOrders--
		d.ordering[r] = true
		d.after(orderDelay, func() {
			delete(d.ordering, r)
			d.moveCounter(r.scope.Version, -1) // the consumer moves it again
			d.order(r)
		})
	default:
		if d.order(r) && d.stands("uncounted") {
			d.moveCounter(r.scope.Version, -1)
		}
	}
}

// order has the consumer make an order, if the shop has stock.
func (d *simulation) order(r *purchase) (made bool) {
	s := stepf("deliver %s to=%s", r.name, shop.Claiming)
	if d.has("consumer", "unchanged") { // one that dies after each commit never marks an order
		s = stepf("deliver %s to=%s fault=%s", r.name, shop.Unmodified, shop.CrashAfterCommit)
	}
	event := shop.Event(deliver(d.world, s, r))
	if event == shop.EventCrashed {
		first(r.messages, (*message).due).delivered(true, time.Now().UnixMilli())
	}
	if event == shop.EventRejected {
		d.refused++
		d.judgeRefusal(r)
	}
	return event == shop.EventOrdered || event == shop.EventCrashed
}

func (d *simulation) moveCounter(version, by int64) (moved bool) {
	return d.exec(`UPDATE shop.stock SET sold = sold + $2 WHERE activity_version = $1 AND sold + $2 BETWEEN 0 AND total`, version, by) > 0
}

// oldest are the n oldest purchases whose order has this status, and that fit.
func (d *simulation) oldest(n int64, status string, fits func(*purchase) bool) []*purchase {
	if n == 0 {
		return nil
	}
	ids := column[string](d.world, `SELECT reservation_id FROM shop.orders WHERE status = $1`, status)
	all := slices.DeleteFunc(slices.Clone(d.purchases), func(r *purchase) bool { return !slices.Contains(ids, r.id) || fits != nil && !fits(r) })
	return all[:min(int(n), len(all))]
}

// cancel cancels the oldest unpaid orders. restock is a value of that variant.
func (d *simulation) cancel(n int64, restock string) []*purchase {
	unpaid := d.oldest(n, "CREATED", nil)
	for _, r := range unpaid {
		s := step{"cancel", r.name}
		if restock == "" {
			s = s.with("restock", "1")
		}
		cancelOrder(d.world, s, r)
		if restock == "late" {
			d.after(restockDelay, func() { // unless a late payment has taken that unit
				d.exec(`UPDATE shop.stock SET sold = sold - 1 WHERE activity_version = $1
					AND sold > (SELECT count(*) FROM shop.orders WHERE activity_version = $1 AND status <> 'CANCELLED')`, r.scope.Version)
			})
		}
	}
	if len(unpaid) > 0 && restock != "" {
		d.allow(shown)
	}
	return unpaid
}

// queue is the model of RocketMQ as the running daemon sees it, with the offsets of the consumer group.
type queue struct {
	*process
	simulation *simulation
}

func (queue) GroupOf(string) int { return 0 }

func (q queue) Groups(context.Context) []worker.Group {
	d := q.simulation
	g := worker.Group{
		Name: d.settings.RocketMQ.ConsumerGroup, Topic: d.settings.RocketMQ.Topic, Online: 1, Passed: d.consumed, ReadAt: time.Now(),
		Awaits: func(string) (awaits, known bool) { return false, false },
	}
	if d.consumerHasLeft() {
		g.Online = 0
	}
	if d.has("protocol", "pop") { // the brokers list no members
		g.Online = -1
		g.Opaque = true
	}
	err := q.call("offsets", false, 1, func(int) {
		for i, r := range d.purchases {
			if r.queued() {
				if g.Lag++; g.Lag == 1 { // the buyers of a rush come at one instant, and a broker stores them one after the other
					g.OldestMS = r.at.UnixMilli() + int64(i)
				}
			}
		}
	})
	if err != nil {
		g.Unread = "broker_missing"
	}
	return []worker.Group{g}
}

func (d *simulation) figures() string {
	return fmt.Sprintf("%d seconds: %d buyers, %d told QUEUED, %d of them refused; %d calls; tasks %v",
		len(d.played), d.buyers, d.queued, d.refused, len(d.phone.heard()), d.opened)
}
