//go:build slow

package histories

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/inspect"
	"github.com/seckill/reconciler/reservation"
)

// The count of a day reads the keys, the shop's tables and the model of RocketMQ, every five seconds. Of the product it takes
// only the headline and the calls, to judge them.

// tooLong is for how long somebody may be harmed before the headline must say so, and a call must have gone out.
const tooLong = 2 * time.Minute

// tally is what the count has seen so far.
type tally struct {
	buyers, queued, refused int
	unsold                  time.Duration // the longest time for which a unit was kept from buyers

	since   map[string]time.Time // of each harm that lasts, such as "buyer r7"
	harmed  map[string]bool      // the kinds of harm that have lasted too long
	level   string               // of the last headline
	noted   int                  // calls that are in the diary
	skipped []step
	opened  []string // all tasks of the day
	lasted  time.Duration

	// What the events so far allow.
	refusingUntil time.Time
	watchUntil    time.Time // what an event does may take so long to show
	mayOpen       int       // tasks
	faulty        bool
}

func (d *day) allow(e event) {
	if until := time.Now().Add(e.refusing); until.After(d.refusingUntil) {
		d.refusingUntil = until
	}
	if !e.fault {
		d.watchUntil = time.Now().Add(max(twoComparisons, e.refusing))
	}
	d.mayOpen, d.faulty = d.mayOpen+e.tasks, d.faulty || e.fault
}

// expectf notes only the first break of each rule.
func (d *day) expectf(kept bool, format string, args ...any) {
	if rule, _, _ := strings.Cut(format, ":"); !kept && !breaksRule(d.breaks, "day: "+rule) {
		d.notef("BROKEN: "+format, args...)
		d.breaks = append(d.breaks, "day: "+fmt.Sprintf(format, args...))
	}
}

func (d *day) countRefusal(r *purchase) {
	d.refused++
	d.expectf(time.Now().Before(d.refusingUntil), "a buyer is told QUEUED and then refused: %s", r.name)
}

// harms lists who is harmed now: buyers without an answer, orders without a unit, and units that no buyer can get.
func (d *day) harms() (all []string) {
	verdicts, unsold := d.verdicts(), d.free()-d.offered()
	for _, r := range d.purchases {
		v, status := verdicts[r.id], d.redis.status(r)
		holds := status != "" && status != "RELEASED"
		consumed := slices.ContainsFunc(r.messages, func(m *message) bool { return m.state == reservation.MessageConsumed })
		if holds && v == (verdict{}) && !consumed {
			all = append(all, "buyer "+r.name)
		}
		if holds && !v.ordered() {
			unsold-- // it is reserved for a buyer
		}
		if !holds && v.active() {
			all = append(all, "order "+r.name)
		}
	}
	if unsold > 0 && d.settings.Returns.Enabled {
		all = append(all, "unit that the shop has free")
	}
	return all
}

// look counts, and judges the headline and the phone.
func (d *day) look() {
	h, calls := d.daemon.Headline(d.ctx), d.phone.heard()
	for _, call := range calls[d.noted:] {
		d.notef("call: %s", strings.Join(call.Lines, " | "))
	}
	said := fmt.Sprint(h.Summary(), " ", h.Selling.Detail, " ", h.Money.Detail)
	if h.Level != d.level {
		d.notef("headline %s: %s", h.Level, said)
	}
	d.level, d.noted = h.Level, len(calls)

	before := d.since
	d.since = map[string]time.Time{}
	for _, harm := range d.harms() {
		since, lasts := before[harm]
		if !lasts {
			since = time.Now()
		}
		d.since[harm] = since
		kind, _, _ := strings.Cut(harm, " ")
		if kind == "unit" {
			d.unsold = max(d.unsold, time.Since(since))
		}
		if time.Since(since) >= tooLong {
			d.harmed[kind] = true
			d.expectf(h.Level != inspect.Good, "the headline is good while somebody is harmed: %s", harm)
			d.expectf(d.phone.rings(), "nobody is called while somebody is harmed: %s", harm)
			d.expectf(d.needsSomebody(), "an ordinary day harms somebody: %s", harm)
		}
	}
	d.expectf(d.needsSomebody() || len(calls) == 0, "an ordinary day calls somebody: %v", calls)
	undisturbed := !d.needsSomebody() && d.refusingUntil.Before(time.Now().Add(-time.Minute))
	d.expectf(!undisturbed || h.Level == inspect.Good, "the headline of an ordinary day is not good: %s", said)
}

func (d *day) needsSomebody() bool { return d.faulty || d.mayOpen > 0 }

// evening is the end of each day. Buyers go on buying, and what happened must be over within a few minutes.
func (d *day) evening() {
	const most = 8 * time.Minute
	calm := func() bool {
		return d.level == inspect.Good && !d.phone.rings() && len(d.tasks()) == 0 && len(d.since) == 0 && time.Now().After(d.watchUntil)
	}
	for end := time.Now().Add(most); !calm() && time.Now().Before(end); {
		d.pass(time.Second)
	}
	d.expectf(calm(), "the day does not end well: headline %s, tasks %v, harmed %v", d.level, d.tasks(), slices.Sorted(maps.Keys(d.since)))
	d.opened = column[string](d.world, `SELECT kind || '(' || cause || ')' FROM seckill.manual_task ORDER BY id`)
	d.expectf(d.faulty || len(d.opened) <= d.mayOpen, "more tasks are opened than there were things to decide: %v", d.opened)
	d.expectf(d.offered() <= d.free(), "Redis offers more than the shop has: %d of %d", d.offered(), d.free())
	d.lasted = time.Since(d.began).Truncate(time.Second)
}

func (d *day) figures() string {
	return fmt.Sprintf("in %s: %d buyers, %d told QUEUED, %d of them refused; a unit unsold beside demand for %s at most; %d calls; tasks %v",
		d.lasted, d.buyers, d.queued, d.refused, d.unsold, len(d.phone.heard()), d.opened)
}
