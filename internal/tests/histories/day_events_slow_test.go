//go:build slow

package histories

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// An event is something that happens in a day, with what it may cost.
type event struct {
	do func(*day, step) string
	// ambush says that it waits for the worst moment: Redis offers a unit, and no buyer has taken it yet.
	ambush bool
	// refusing is for how long after it buyers may be told QUEUED and then be refused.
	refusing time.Duration
	tasks    int  // that it may open
	fault    bool // it is no part of an ordinary day, so people may be harmed and called
}

// twoComparisons is the time in which the second quick comparison after an event has ended.
const twoComparisons = 140 * time.Second

// events are the steps of a day, beside "wait 90s" and "harmed buyer|unit|order", which says what the count must have seen.
var events = map[string]event{
	"refund":     {do: refundWithoutRestocking},
	"staff":      {do: orderByStaff, ambush: true, refusing: 30 * time.Second},
	"pay":        {do: payAfterTheReturn, ambush: true, refusing: 30 * time.Second},
	"lower":      {do: lowerTotal, ambush: true, refusing: twoComparisons + 2*personsPace*time.Second, tasks: 1}, // by=5
	"edit":       {do: editOrder, tasks: 1},
	"reschedule": {do: extendSale},
	"roll":       {do: rollBesideCancellations},
	"failover":   {do: loseLastPurchase, refusing: twoComparisons},
	"lose":       {do: loseMessage},

	"consumer": {do: switchConsumer, fault: true},      // down|up
	"cancels":  {do: switchCancellations, fault: true}, // down|up
	"broker":   {do: switchBroker, fault: true},        // down|up
	"hold":     {do: byPerson, fault: true},            // v1
	"unhold":   {do: byPerson, fault: true},            // v1
	"mode":     {do: byPerson, fault: true},            // observe|act
}

func (d *day) happen(s step) {
	e, known := events[s.verb()]
	do := func() {
		d.allow(e)
		outcome := e.do(d, s)
		if d.notef("%s: %s", s, outcome); strings.HasPrefix(outcome, skippedPrefix) {
			d.skipped = append(d.skipped, s)
		}
	}
	switch {
	case s.verb() == "wait":
		span, err := time.ParseDuration(s.subject())
		d.must(err)
		d.pass(span)
	case s.verb() == "harmed":
		d.expectf(d.harmed[s.subject()], "the day is not as it was meant: no %s has been harmed", s.subject())
	case !known:
		d.t.Fatalf("%q is no step of a day: see day_events_slow_test.go", s)
	case e.ambush:
		d.ambush = do
		for range 2 * wave {
			if d.pass(time.Second); d.ambush == nil {
				return
			}
		}
		d.ambush, d.skipped = nil, append(d.skipped, s)
	default:
		do()
	}
}

func refundWithoutRestocking(d *day, _ step) string { return d.cancelOne(0) }

func orderByStaff(d *day, _ step) string {
	made := d.exec(`
		WITH taken AS (UPDATE shop.stock SET sold = sold + 1 WHERE activity_version = $1 AND sold < total RETURNING activity_id, sku_id)
		INSERT INTO shop.orders (order_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id, status)
		SELECT $2, '-', activity_id, sku_id, $1, 0, $2, 'PAID' FROM taken`, d.version, fmt.Sprint("staff-", d.second()))
	if made == 0 {
		return skipped("no stock")
	}
	return "done"
}

func payAfterTheReturn(d *day, s step) string {
	r := d.oldest("CANCELLED", func(r *purchase) bool { return r.scope.Version == d.version && d.redis.status(r) == "" })
	if r == nil {
		return skipped("no unit has been returned")
	}
	return payLate(d.world, s, r)
}

func lowerTotal(d *day, s step) string {
	d.exec(`UPDATE shop.stock SET total = greatest(sold, total - $2) WHERE activity_version = $1`, d.version, s.number("by"))
	return "done"
}

func editOrder(d *day, _ step) string {
	r := d.oldest("CREATED", func(r *purchase) bool { return r.scope.Version == d.version })
	if r == nil {
		return skipped("no order")
	}
	d.exec(`UPDATE shop.orders SET user_id = 'friend-of-' || user_id WHERE reservation_id = $1`, r.id)
	return r.name
}

func extendSale(d *day, s step) string {
	return d.errand(s, func() string {
		return d.inDaemon(person, s, func(ctx context.Context, cli *daemon.Daemon) (any, error) {
			ends := column[time.Time](d.world, `SELECT max(ends_at) + interval '1 hour' FROM seckill.scope WHERE activity_version = $1`, d.version)[0]
			id := reservation.VersionID{ActivityID: activity, SKUID: sku, Version: d.version}
			_, err := manager(cli).Reschedule(ctx, sales.Reschedule{VersionID: id, Ends: &sales.Instant{At: ends}}, person, reason)
			return "done", err
		})
	})
}

func rollBesideCancellations(d *day, s step) string {
	d.hurryUntil = time.Now().Add(8 * time.Second)
	return d.errand(s, func() string {
		outcome := d.roll(s)
		d.version = column[int64](d.world, `SELECT max(activity_version) FROM seckill.scope`)[0]
		return outcome
	})
}

// loseLastPurchase is a failover of Redis that loses the newest purchase, and all writes to its bucket since.
func loseLastPurchase(d *day, _ step) string {
	r := d.purchases[len(d.purchases)-1]
	slot := slotOf(r.scope)
	at := slices.IndexFunc(d.redis.log[slot], func(e write) bool { return e.taken[r] > 0 })
	if at < 0 || r.scope.Version != d.version {
		return skipped("it is not in the version on sale")
	}
	d.redis.failOver(slot, len(d.redis.log[slot])-at)
	return r.name
}

// loseMessage has the broker acknowledge the next message, and lose it.
func loseMessage(d *day, _ step) string {
	d.loseNext = true
	return "done"
}

func switchConsumer(d *day, s step) string {
	d.consumerDown = s.subject() == "down"
	return "done"
}

func switchCancellations(d *day, s step) string {
	d.nobodyCancels = s.subject() == "down"
	return "done"
}

func switchBroker(d *day, s step) string {
	if d.fate = ""; s.subject() == "down" {
		d.fate = "no-route"
	}
	daemon := d.processes["A"].work
	daemon.step = daemon.step.with("send", d.fate)
	return "done"
}

func byPerson(d *day, s step) string {
	return d.errand(s, func() string { return verbs[s.verb()](d.world, s) })
}

// errand has the person do something, which may take a while. A command that fails is a break.
func (d *day) errand(s step, do func() string) string {
	d.errands = append(d.errands, func() {
		outcome := do()
		d.notef("person: %s: %s", s, outcome)
		d.expectf(!strings.Contains(outcome, "error: "), "a command fails: %s: %s", s, outcome)
	})
	return "asked for"
}

// answer is what a person does who was called: compare deeply if the headline says so, and decide each task.
// Faults end by steps of the day, and their tasks must end by themselves.
func (d *day) answer() {
	if d.faulty {
		return
	}
	do := func(s step) { d.notef("person: %s: %s", s, verbs[s.verb()](d.world, s)) }
	if strings.Contains(fmt.Sprint(d.daemon.Headline(d.ctx).Lines()), "reconcile --deep") {
		do(step{"pass", daemon.JobReconcileDeep, "by=" + person})
	}
	for _, t := range d.tasks() {
		s := stepf("approve %s in=%s", t.Kind, t.Slot)
		if t.Kind == reconcile.CheckOrderScopeMismatch { // staff meant the edit
			s = s.with("action", "accept")
		}
		if !slices.Contains(d.answered, t.ID) {
			d.answered = append(d.answered, t.ID)
			do(s)
		}
	}
}
