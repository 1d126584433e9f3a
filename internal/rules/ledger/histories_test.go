package ledger_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/rules/ledger"
)

// maxLength is the most events that a test plays after the first two sales.
const maxLength = 6

type event struct {
	name string
	do   func(*shop) bool // false: it cannot happen now
}

var (
	advice = []event{
		{"--follow", (*shop).follow},
		{"--from-version", (*shop).carryAsAdvised},
		{"move the totals", (*shop).moveAsAdvised},
		{"count the doubtful", (*shop).countDoubtful},
		{"count those in no row", (*shop).countInNoRow},
		{"cover the overdraft", (*shop).coverOverdraft},
		{"approve", (*shop).approve},
		{"release", (*shop).release},
	}
	look   = event{"look", (*shop).look}
	events = allEvents()
)

func allEvents() []event {
	all := append([]event{
		look,
		{"roll", (*shop).roll},
		{"sell", (*shop).sell},
		{"deliver", (*shop).deliver},
		{"deliver and add", (*shop).deliverAndAdd},
		{"add the arrived", (*shop).addArrived},
		{"raise the old total", (*shop).raiseOverdrawn},
		{"withdraw", (*shop).withdraw},
		{"sell offline", (*shop).sellOffline},
		{"write off", (*shop).writeOff},
	}, advice...)
	for i := range int8(maxVersions) {
		in := func(name string, do func(*shop, int8) bool) event {
			return event{fmt.Sprintf("%s v%d", name, i+1), func(s *shop) bool { return i <= s.last && do(s, i) }}
		}
		all = append(all, in("undo", (*shop).undo), in("delete", (*shop).deleteInstead), in("archive", (*shop).archive),
			in("pay late", (*shop).payLate), in("withdraw and pay", (*shop).withdrawAndPay))
	}
	return all
}

func allHabits() (all []habits) {
	for t := range noView + 1 {
		for bits := range 8 {
			h := habits{table: t, deletes: bits&1 > 0, restocks: bits&2 > 0, resells: bits&4 > 0}
			if t != noView || h.restocks || !h.resells { // without a view, reselling requires restocking
				all = append(all, h)
			}
		}
	}
	return append(all,
		habits{table: referenceStock, restocks: true, resells: true, overdraws: true},
		habits{table: rowPerVersion, restocks: true, overdraws: true},
		habits{table: rowPerVersion, restocks: true, resells: true, overdraws: true},
		habits{table: rowPerVersion, restocks: true, resells: true, ignores: true},
		habits{table: rowPerVersion, restocks: true, resells: true, copies: true},
		habits{table: referenceStock, restocks: true, resells: true, overdraws: true, inflates: true},
		habits{table: referenceStock, restocks: true, inflates: true},
		habits{table: referenceStock, restocks: true, resells: true, inflates: true},
		habits{table: rowPerVersion, restocks: true, resells: true, inflates: true},
		habits{table: rowPerVersion, restocks: true, resells: true, forgets: true},
		habits{table: referenceStock, restocks: true, resells: true, mixes: true},
		habits{table: rowPerVersion, restocks: true, resells: true, mixes: true},
		habits{table: oneRowUnderEach, restocks: true, resells: true, mixes: true})
}

// look is the daemon's turn. A history may omit it, since any number of events fit between two reconciliations.
func (s *shop) look() bool {
	before := *s
	s.runDaemon()
	return before != *s
}

// after returns the state after an event, and whether that can happen.
func (s *shop) after(e event) (shop, bool) {
	next := *s
	if !e.do(&next) {
		return *s, false
	}

	if next.phantoms() > 0 {
		next.past |= falseView
	}
	return next, true
}

func afterTwoSales(h habits) shop {
	s := newShop(h)
	s.sell()
	s.sell()
	return s
}

func play(t *testing.T, h habits, history string) shop {
	t.Helper()
	s := afterTwoSales(h)
	for name := range strings.SplitSeq(history, ", ") {
		var happened bool
		if s, happened = s.after(events[slices.IndexFunc(events, func(e event) bool { return e.name == name })]); !happened {
			t.Fatalf("%s: %q cannot happen in %q", h, name, history)
		}
	}
	return s
}

// fault is a set of violations of the property.
type fault uint16

const (
	offersTooMany fault = 1 << iota
	advisesTooMany
	offersTooFew
	offersTooFewSilently
	wrongTotal
	needlessAdvice
	needlessTask
	silentOversale
	exceedsAuthority
	carriesDeleted

	oversells = offersTooMany | advisesTooMany | silentOversale
)

func (f fault) String() string {
	var names []string
	for i, name := range []string{
		"offers more than the shop has", "the advice offers more than the shop has", "offers too few, and says so", "silently offers too few",
		"counts a unit twice or not at all", "advises what cannot be done", "opens a needless task", "hides an oversale",
		"the daemon offers what no operator has put on sale", "the daemon carries the unit of a missing order",
	} {
		if f&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return strings.Join(names, "; ")
}

func faultIf(violated bool, f fault) fault {
	if violated {
		return f
	}
	return 0
}

// outcome is what went wrong in a state, or after following its advice.
type outcome struct {
	faults  fault
	limits  uint16 // a bit for each of the limits that explain some of them
	unknown fault  // those that no limit explains
}

func (o outcome) and(more outcome) outcome {
	return outcome{o.faults | more.faults, o.limits | more.limits, o.unknown | more.unknown}
}

func (s *shop) explain(faults fault) outcome {
	o := outcome{faults: faults, unknown: faults}
	for i, l := range limits {
		if o.unknown&l.faults != 0 && l.applies(s) {
			o.limits, o.unknown = o.limits|1<<i, o.unknown&^l.faults
		}
	}

	if s.table != noView && s.past&falseView == 0 { // no limit excuses an oversale in a shop whose view is true
		o.unknown |= faults & oversells
	}
	return o
}

// explorer judges the states of one shop by its shelf, which no roll changes.
type explorer map[shop]*state

type state struct {
	shop
	history   string               // one that leads here
	histories [maxLength + 1]int64 // how many lead here, by their length
	tasks     []string
	advising  bool
	advised   bool
	looked    *state  // after the daemon's next look
	ends      outcome // of following the advice
}

func (x explorer) state(s shop) *state {
	if x[s] == nil {
		x[s] = &state{shop: s, tasks: s.tasks()}
	}
	return x[s]
}

func (s *state) faults() fault {
	healthy := s.past&(deletedOrder|archivedOrder|lostUnit) == 0 && s.shelf >= 0 && !s.overdraws && !s.ignores
	return faultIf(s.available() > max(s.shelf, 0) && !slices.Contains(s.tasks, "offers_too_many"), offersTooMany) |
		faultIf(s.counted > s.owned, wrongTotal) |
		faultIf(healthy && len(s.tasks) > 0, needlessTask) |
		faultIf(s.shelf < 0 && !slices.Contains(s.tasks, "oversold"), silentOversale) |
		faultIf(s.past&overreached != 0, exceedsAuthority) |
		faultIf(s.past&carriedUncancelled != 0, carriesDeleted)
}

// followAdvice runs the advised commands in every order, until none is left.
func (x explorer) followAdvice(s *state) outcome {
	if s.advised {
		return s.ends
	}
	if s.advising {
		return x.judgeCircle(s)
	}

	s.advising = true
	var ends outcome
	finished := true
	for _, command := range advice {
		if s.available() > s.owned+firstUnits { // the advice would go on for ever
			break
		}
		if next, changed := s.after(command); changed {
			next.runDaemon()
			ends, finished = ends.and(x.followAdvice(x.state(next))), false
		}
	}
	if finished {
		ends = s.explain(s.finalFaults())
	}
	s.advised = true
	s.ends = ends
	return ends
}

// judgeCircle judges a state to which its own advice leads back. A shop that skips a step of the advice must keep getting
// it, and the advice must end once the shop takes that step.
func (x explorer) judgeCircle(s *state) outcome {
	excess := s.explain(faultIf(s.available() > max(s.shelf, 0), advisesTooMany))
	if !s.forgets || s.remembers {
		return excess.and(outcome{faults: needlessAdvice, unknown: needlessAdvice})
	}

	reminded := s.shop
	reminded.remembers = true

	return excess.and(x.followAdvice(x.state(reminded)))
}

func (s *state) finalFaults() fault {
	faults := faultIf(s.available() > max(s.shelf, 0), advisesTooMany) | faultIf(s.counted > s.owned, wrongTotal)
	if !s.resells || s.table == noView {
		return faults
	}
	// With or without a roll, a deleted order's unit waits under its task while the shop has sold others without an order.
	if max(s.available(), 0)+s.onSale().deleted < s.shelf {
		said := s.namesUnits() || len(s.tasks) > 0
		return faults | faultIf(said, offersTooFew) | faultIf(!said, offersTooFewSilently)
	}
	allRestocked := s.restocks && s.past&(archivedOrder|lostUnit) == 0 // otherwise a delivery may replace a unit without being recorded
	return faults | faultIf(allRestocked && s.counted < s.owned, wrongTotal) | faultIf(len(s.chain().Carries()) > 0, needlessAdvice)
}

// step plays one event, and returns nil if it cannot happen.
func (x explorer) step(from *state, e event) (*state, outcome) {
	reached, happened := from.after(e)
	if !happened {
		return nil, outcome{}
	}
	to := x.state(reached)
	if to.history == "" {
		to.history = strings.TrimPrefix(from.history+", "+e.name, ", ")
	}

	settled := x.afterLook(to)
	isNew := func(kind string) bool {
		if kind == "offers_too_many" && from.offersTooManyOpenly() && settled.offersTooManyOpenly() {
			return false // the shortage is real, and older than the roll
		}

		return !slices.Contains(x.afterLook(from).tasks, kind)
	}
	opened := e.name == "roll" && slices.ContainsFunc(settled.tasks, isNew)
	return to, settled.explain(settled.faults() | faultIf(opened, needlessTask)).and(x.followAdvice(settled))
}

// offersTooManyOpenly reports whether the shelf lacks offered units, and a reconciliation says so.
func (s *state) offersTooManyOpenly() bool {
	return s.available() > s.shelf && s.plan(ledger.Permission{}).Lacks() > 0
}

// afterLook returns the state by which s is judged: nothing can be expected of the daemon before it has looked.
func (x explorer) afterLook(s *state) *state {
	if s.looked == nil {
		next, _ := s.after(look)
		s.looked = x.state(next)
	}
	return s.looked
}

// explore plays all histories up to a length. Those that end in the same state are judged together.
func explore(start shop, maxEvents int, judge func(s *state, o outcome, histories int64)) {
	x := explorer{}
	level := []*state{x.state(start)}
	level[0].histories[0] = 1
	for length := 1; length <= maxEvents; length++ {
		var next []*state
		for _, from := range level {
			for _, e := range events {
				to, o := x.step(from, e)
				if to == nil {
					continue
				}
				if to.histories[length] == 0 {
					next = append(next, to)
				}
				to.histories[length] += from.histories[length-1]
				judge(to, o, from.histories[length-1])
			}
		}
		level = next
	}
}

// checkHistories returns how many histories meet each limit.
func checkHistories(t *testing.T, shops []habits, maxEvents int) []int64 {
	t.Helper()
	var played int64
	limited := make([]int64, len(limits))
	for _, h := range shops {
		var reported fault
		explore(afterTwoSales(h), maxEvents, func(s *state, o outcome, histories int64) {
			played += histories
			for i := range limits {
				limited[i] += histories * int64(o.limits>>i&1)
			}
			if o.unknown&^reported != 0 {
				reported |= o.unknown
				t.Errorf("%s: sell, sell, %s: %s", h, s.history, o.unknown)
			}
		})
	}
	t.Logf("%d histories of up to %d events in %d shops", played, maxEvents, len(shops))
	for i, l := range limits {
		t.Logf("%d meet a limit: %s", limited[i], l.name)
	}
	return limited
}

// After any history, with rolls anywhere, and the advice followed in any order: no shop offers more than it has, no unit
// counts twice, and a healthy shop has no task. With reselling and a stock view, exactly the shelf is on sale.
func TestARollChangesNothingThatAShopCanSee(t *testing.T) {
	t.Parallel()
	shops := append(allHabits(),
		habits{table: rowPerVersion, restocks: true, resells: true, loses: true},
		habits{table: referenceStock, restocks: true, resells: true, loses: true, inflates: true})
	for i, histories := range checkHistories(t, shops, 5) {
		if histories == 0 && !limits[i].long {
			t.Errorf("no history meets the limit %q", limits[i].name)
		}
	}
}

// This state takes five events to reach, so the other histories end too soon after it.
func TestARollChangesNothingAfterAnOverdraftHasEnded(t *testing.T) {
	t.Parallel()
	const ended = "undo v1, roll, pay late v1, look, undo v1"

	for _, inflates := range []bool{false, true} {
		h := habits{table: referenceStock, restocks: true, resells: true, overdraws: true, inflates: inflates}

		explore(play(t, h, ended), 3, func(s *state, o outcome, _ int64) {
			if o.unknown != 0 {
				t.Errorf("%s: sell, sell, %s, %s: %s", h, ended, s.history, o.unknown)
			}
		})
	}
}
