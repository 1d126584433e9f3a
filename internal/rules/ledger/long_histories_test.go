package ledger_test

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// randomHistory draws 80 events, of which about a dozen can happen.
func randomHistory(random *rand.Rand) (history []event) {
	for range 80 {
		history = append(history, events[random.IntN(len(events))])
		if random.IntN(8) == 0 {
			history = append(history, look)
		}
	}
	return history
}

// replay judges the state after each event. It skips the events that cannot happen, and returns the others.
func (x explorer) replay(h habits, history []event) (all outcome, happened []event) {
	at := x.state(afterTwoSales(h))
	for _, e := range history {
		if next, o := x.step(at, e); next != nil {
			at = next
			all = all.and(o)
			happened = append(happened, e)
		}
	}
	return all, happened
}

// shrink drops the events that a failing history does not need, and names the rest.
func (x explorer) shrink(h habits, history []event, fails func(outcome) bool) string {
	for i := len(history) - 1; i >= 0; i-- {
		if o, shorter := x.replay(h, slices.Concat(history[:i], history[i+1:])); fails(o) {
			history = shorter
			i = len(history)
		}
	}

	names := make([]string, len(history))
	for i, e := range history {
		names[i] = e.name
	}
	return strings.Join(names, ", ")
}

func TestLongHistoriesNeitherOversellNorHideUnits(t *testing.T) {
	t.Parallel()
	const grave = oversells | offersTooFewSilently | exceedsAuthority
	fails := func(o outcome) bool { return o.unknown&grave != 0 }

	for _, h := range allHabits() {
		x := explorer{}
		random := rand.New(rand.NewPCG(1, 2))
		for range 30 {
			if o, history := x.replay(h, randomHistory(random)); fails(o) {
				t.Errorf("%s: sell, sell, %s: %s", h, x.shrink(h, history, fails), o.unknown&grave)
				break
			}
		}
	}
}
