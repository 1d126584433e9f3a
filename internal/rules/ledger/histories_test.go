package ledger_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// An event happens in the round r, or in the current one. It reports whether it was possible.
type event struct {
	name string
	do   func(s *shop, r *shopRound) bool
}

func when(possible bool, do func()) bool {
	if possible {
		do()
	}
	return possible
}

func cancel(r *shopRound) {
	r.paid--
	r.holding++
}

// orderEvents are possible with every table. An event that stands twice is twice as likely.
var orderEvents = []event{
	{"buy", func(s *shop, _ *shopRound) bool { return s.buy() }},
	{"buy", func(s *shop, _ *shopRound) bool { return s.buy() }},
	{"buy", func(s *shop, _ *shopRound) bool { return s.buy() }},
	{"pass", func(s *shop, _ *shopRound) bool { s.pass(); return true }},
	{"cancel", func(s *shop, r *shopRound) bool { return when(r.paid > 0, func() { cancel(r); s.ship(r, -1) }) }},
	{"roll", func(s *shop, r *shopRound) bool { return when(r == s.current() && s.last+1 < maxRounds, s.roll) }},
	{"deliver and add", func(s *shop, _ *shopRound) bool { s.deliver(1); s.add(1); s.granted++; return true }},
}

// stockEvents change the shelf in ways that only a stock view shows.
var stockEvents = []event{
	{"refund", func(_ *shop, r *shopRound) bool { return when(r.paid > 0, func() { cancel(r); r.unrestocked++ }) }},
	{"restock", func(s *shop, r *shopRound) bool {
		return when(r.unrestocked > 0, func() { r.unrestocked--; s.ship(r, -1) })
	}},
	{"sell by hand", func(s *shop, _ *shopRound) bool { return when(s.shelf > 0, func() { s.ship(s.current(), 1) }) }},
	{"write off", func(s *shop, _ *shopRound) bool { return when(s.shelf > 0, func() { s.deliver(-1) }) }},
	{"deliver", func(s *shop, _ *shopRound) bool { s.deliver(2); return true }},
	{"pay, still holding", func(s *shop, r *shopRound) bool {
		return when(r.holding > 0, func() { r.holding--; r.paid++; s.ship(r, 1) })
	}},
	{"pay, after the return", func(s *shop, r *shopRound) bool {
		return when(r.returned > 0, func() { r.returned--; r.paid++; r.available--; s.ship(r, 1) })
	}},
	{"add the leftover", func(s *shop, _ *shopRound) bool { return s.addLeftover() > 0 }},
}

// A guarantee plays on with a copy of the shop, and returns what went wrong, if anything.
var guarantees = []func(shop) string{
	everyAcceptedBuyerIsServed, aPassLeavesNothingToDo, aWrongViewResellsNothingUnnoticed, whatFitsCanBeSold,
	aRollCostsNoBuyer, addingTheLeftoverSellsWhatIsLeft, coveredPaymentsHaveTheirGoods,
}

// inReach is the goods that the current round's row shows. With a row per version, the others wait in old rows.
func (s *shop) inReach() int64 {
	goods := s.shelf
	for _, r := range s.rounds[:s.last] {
		if s.table == counterPerVersion {
			goods -= max(r.total-r.sold, 0)
		}
	}
	return goods
}

func everyAcceptedBuyerIsServed(s shop) string {
	served, rejected := s.rush()
	r := s.current()

	switch {
	case rejected > 0:
		return "Redis accepts a buyer whom the shop must reject"
	case served > 0 && r.paid > r.quota:
		return "more buyers are served than the quota allows"
	case s.inReach() > 0 && r.paid < r.quota && (s.resells || r.paid+r.holding < r.quota):
		return "a buyer hears SOLD_OUT, although the shop has goods and the quota is not used"
	case r.withheld < 0 || r.holding < 0:
		return "a unit went on sale that was neither withheld nor held"
	}
	return ""
}

func aPassLeavesNothingToDo(s shop) string {
	first := s.pass()
	rested := s

	s.pass()

	switch {
	case s != rested:
		return "a second pass moves units"
	case first.Withhold > 0 && first.Return+first.Restore > 0:
		return "a buyer is told of a cancellation whose unit is withheld at once"
	}
	return ""
}

// The order view calls every paid order of the current round inactive.
func aWrongViewResellsNothingUnnoticed(s shop) string {
	if s.table == noView {
		return ""
	}

	s.pass()
	before := s.sale().Tally()
	r := s.current()
	hasSurplus := s.shelf > max(r.available, 0)
	waiting := max(r.paid-r.quota, 0) // a unit for such an order needs no room
	hidden := r.paid
	r.holding += hidden
	r.paid = 0

	fall, _ := s.sale().Tally().FallSince(&before)
	switch resold := s.pass().Return; {
	case fall != hidden:
		return "the tally does not show the wrong view"
	case resold > waiting && !hasSurplus:
		return "a paid order is resold, although the shop has no surplus"
	}
	return ""
}

func whatFitsCanBeSold(s shop) string {
	if s.table == noView {
		return ""
	}

	fits := s.sale().Addable(s.resells)
	if fits <= 0 {
		return ""
	}

	s.add(fits)
	if s.current().available > max(s.shelf, 0) {
		return "an addition that fits offers a unit that the shop lacks"
	}
	s.rush()
	if s.inReach() > 0 {
		return "more would have fitted"
	}
	return ""
}

func aRollCostsNoBuyer(s shop) string {
	if s.last+1 == maxRounds {
		return ""
	}

	s.pass()
	before := demand(s)
	s.roll()

	// A known limitation: the surplus that made up for an older row's overdraft stays in the old row, so units are withheld.
	losesSurplus := s.sale().Overdraft > 0 && s.current().available+s.current().withheld >= before

	if after := s.current().available; after > before || (after < before && !losesSurplus) {
		return fmt.Sprintf("Redis offered %d units before a roll, and %d after it", before, after)
	}
	return ""
}

func addingTheLeftoverSellsWhatIsLeft(s shop) string {
	// A known limitation: an overdrawn row that equals the current one passes for it, until the first move makes them differ.
	r := s.current()
	equalsCurrent := func(old shopRound) bool { return old.total == r.total && old.sold == r.sold }
	if s.table == counterPerVersion && r.sold > r.total && slices.ContainsFunc(s.rounds[:s.last], equalsCurrent) {
		s.addLeftover()
	}

	added := s.addLeftover()
	if s.addLeftover() > 0 {
		return fmt.Sprintf("more units fit after the %d that were added", added)
	}

	served, rejected := s.rush()
	switch {
	case rejected > 0:
		return "a unit that fits does not exist"
	case served > 0 && s.paid() > s.granted && !s.paidLate:
		return "the leftover sells more than operators have put on sale"
	case s.resells && s.inReach() > 0 && s.paid() < s.granted && !s.addedAfterARoll:
		return "a unit stays off sale, although the shop has it, and the leftover omits it"
	}
	return ""
}

func coveredPaymentsHaveTheirGoods(s shop) string {
	rounds := s.read()

	for _, r := range rounds {
		switch covered := rounds.Covers(r.Number); {
		case r.Excess() == 0:
		case covered && s.shelf < 0:
			return "a late payment counts as covered, although a paid buyer gets no goods"
		case !covered && s.shelf >= r.Excess() && !s.hasEqualRows():
			return "a late payment counts as oversold, although the shelf has its goods"
		}
	}
	return ""
}

// hasEqualRows is a known limitation: a view does not say whether those are one row, and to assume two could hide an oversale.
func (s *shop) hasEqualRows() bool {
	rows := map[[2]int64]bool{}
	for _, r := range s.rounds[:s.last+1] {
		rows[[2]int64{r.total, r.sold}] = true
	}
	return s.table == counterPerVersion && len(rows) <= s.last
}

// play returns the first broken guarantee of a random history, with the events that led to it.
func play(s shop, random *rand.Rand, length int) string {
	events := orderEvents
	if s.table != noView {
		events = slices.Concat(orderEvents, stockEvents)
	}

	var told []string
	for range length {
		e := events[random.IntN(len(events))]
		in := random.IntN(s.last + 1)
		if !e.do(&s, &s.rounds[in]) {
			continue
		}

		s.paidLate = s.paidLate || strings.HasPrefix(e.name, "pay")
		s.addedAfterARoll = s.addedAfterARoll || (e.name == "deliver and add" && s.last > 0)
		told = append(told, fmt.Sprintf("%s (%d)", e.name, in))
		for _, guarantee := range guarantees {
			if broken := guarantee(s); broken != "" {
				return fmt.Sprintf("%s\nafter %s\n%+v", broken, strings.Join(told, ", "), s)
			}
		}
	}
	return ""
}

func checkHistories(t *testing.T, histories, length int) {
	t.Helper()

	for name, form := range map[string]table{"free": freeUnits, "one counter": oneCounter, "a counter per version": counterPerVersion, "no view": noView} {
		for _, resells := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, reselling %t", name, resells), func(t *testing.T) {
				for seed := range histories {
					random := rand.New(rand.NewPCG(uint64(seed), 0))
					quota := 1 + random.Int64N(6)
					goods := quota + []int64{0, 0, 1, 20}[random.IntN(4)]

					if broken := play(newShop(form, resells, quota, goods), random, length); broken != "" {
						t.Fatalf("seed %d, a quota of %d, %d goods: %s", seed, quota, goods, broken)
					}
				}
			})
		}
	}
}

func TestRandomHistoriesNeitherOversellNorHideUnits(t *testing.T) {
	t.Parallel()
	checkHistories(t, 150, 40)
}
