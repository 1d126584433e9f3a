package consumerwatch

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/dev/devstack/seeded"
	"github.com/seckill/reconciler/internal/pgstore"
)

// rejected returns n rejections by so many buyers, spread evenly over the period, newest first.
func rejected(n, buyers int, over time.Duration) (all []rejection) {
	for i := range n {
		all = append(all, rejection{userID: strconv.Itoa(i % buyers), age: over * time.Duration(i) / time.Duration(max(n-1, 1))})
	}
	return all
}

func TestRejectingEverybodyTakesEnoughBuyersAndTime(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		rejections []rejection
		buyers     int
	}{
		"nobody":              {nil, 0},
		"20 buyers in 10 s":   {rejected(20, 20, 10*time.Second), 20},
		"19 buyers":           {rejected(19, 19, time.Hour), 0},
		"a burst":             {rejected(2000, 2000, 9*time.Second), 0},
		"a burst, 10 s later": {aged(rejected(20, 20, 0), 10*time.Second), 20},
		"19 who retry":        {rejected(2000, 19, time.Hour), 0},
		"20 who retry":        {rejected(2000, 20, 10*time.Second), 20},
	} {
		if got := len(rejectsEverybody(c.rejections)); got != c.buyers {
			t.Errorf("%s: %d buyers, want %d", name, got, c.buyers)
		}
	}
}

func aged(rejections []rejection, by time.Duration) []rejection {
	for i := range rejections {
		rejections[i].age += by
	}

	return rejections
}

func because(reason string, rejections []rejection) run {
	for i := range rejections {
		rejections[i].reason = reason
	}

	return rejections
}

func TestWhenARunNotifies(t *testing.T) {
	t.Parallel()

	after := func(order int, reason string, rejection int) pgstore.OrdersAfter {
		return pgstore.OrdersAfter{Order: order, Rejection: map[string]int{reason: rejection}}
	}
	members := after(2, "stranger", 8)

	for name, c := range map[string]struct {
		run         run
		ordersAfter pgstore.OrdersAfter
		want        bool
	}{
		"after a minute":             {because("error", rejected(20, 20, time.Minute)), pgstore.OrdersAfter{}, true},
		"before":                     {because("error", rejected(2000, 2000, 59*time.Second)), pgstore.OrdersAfter{}, false},
		"a routine reason":           {because("stranger", rejected(99, 99, time.Hour)), members, false},
		"too often even for that":    {because("stranger", rejected(100, 100, time.Minute)), members, true},
		"a new reason":               {because("error", rejected(20, 20, time.Minute)), members, true},
		"the same failure again":     {because("error", rejected(20, 20, time.Minute)), after(0, "error", 1), true},
		"a reason that was rare":     {because("risk", rejected(20, 20, time.Minute)), after(90, "risk", 10), true},
		"no reason, all of a sudden": {because("", rejected(20, 20, time.Minute)), after(90, "", 0), true},
		"no reason, as always":       {because("", rejected(99, 99, time.Hour)), after(2, "", 8), false},
	} {
		if got := c.run.notifies(routineReasons(c.ordersAfter)); got != c.want {
			t.Errorf("%s: notifies: %t", name, got)
		}
	}
}

// The sale is slow, so that only the number of buyers keeps it quiet.
func TestASaleThatRejectsAtRandomStaysQuiet(t *testing.T) {
	t.Parallel()

	random := seeded.Rand(t)

	for _, percent := range []int{10, 20, 30, 40, 50, 60, 70, 80, 100} {
		ordersAfter := pgstore.OrdersAfter{Rejection: map[string]int{}}
		sinceOrder := 0
		longest := 0

		for range 10_000 {
			if random.IntN(100) < percent {
				sinceOrder++
				longest = max(longest, sinceOrder)

				continue
			}

			if sinceOrder == 0 {
				ordersAfter.Order++
			} else {
				ordersAfter.Rejection["stranger"]++
			}

			sinceOrder = 0
		}

		worst := rejectsEverybody(because("stranger", rejected(longest, longest, time.Hour)))
		if notifies := worst != nil && worst.notifies(routineReasons(ordersAfter)); notifies != (percent == 100) {
			t.Errorf("rejecting %d%%: %d buyers in a row, notifies: %t", percent, longest, notifies)
		}
	}
}

func TestTheReadLimitKeepsTheOldestRejection(t *testing.T) {
	t.Parallel()
	for ids, want := range map[string]string{"": "", "a": "a", "abcd": "adbc", "abcde": "aebdc"} {
		var claims []pgstore.RecentClaim
		for _, id := range ids {
			claims = append(claims, pgstore.RecentClaim{ID: string(id)})
		}
		var got strings.Builder
		for _, c := range fromBothEnds(claims) {
			got.WriteString(c.ID)
		}
		if got.String() != want {
			t.Errorf("%q is read as %q, want %q", ids, got.String(), want)
		}
	}
}
