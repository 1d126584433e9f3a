package notify

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/health/status"
	"github.com/seckill/reconciler/internal/texts"
)

func TestWhichWaitsAnIncidentCountsInTheEnd(t *testing.T) {
	t.Parallel()

	// The incident lasts from second 0 to 120, and the polls have seen 3 buyers wait for 100 s. Only activity z has another route.
	at := func(second float64) time.Time {
		return time.Unix(1e9, 0).Add(time.Duration(second * float64(time.Second)))
	}
	waits := func(n int, activity string, from, until float64) []status.EndedWait {
		return slices.Repeat([]status.EndedWait{{ActivityID: activity, From: at(from), Until: at(until)}}, n)
	}
	routeOf := func(activity string) int { return strings.Count(activity, "z") }

	const polled = "a: 3 buyers have waited up to 100 s"

	for name, c := range map[string]struct {
		activity string
		waits    []status.EndedWait
		want     string
	}{
		"latecomers":                  {"a", slices.Concat(waits(10, "a", 0, 115), waits(300, "a", 112, 116)), "a: 310 buyers have waited up to 115 s"},
		"Redis has lost them":         {"a", nil, polled},
		"prompt orders":               {"a", waits(50, "a", 118, 118.2), polled},
		"before and after":            {"a", slices.Concat(waits(50, "a", -9, -1), waits(50, "a", 121, 130)), polled},
		"another activity":            {"a", waits(40, "b", 70, 115), polled + ", b: 40 buyers have waited up to 45 s"},
		"it waited as long as usual":  {"a", waits(40, "b", 100, 115), polled},
		"it has its own incident":     {"a", waits(40, "listed", 70, 115), polled},
		"it has another route":        {"a", waits(40, "z", 70, 115), polled},
		"an outage concerns them all": {"", slices.Concat(waits(4, "a", 0, 115), waits(5, "z", 100, 115)), ": 9 buyers have waited up to 115 s"},
	} {
		over := episode{
			ActivityID: c.activity, StartedAt: at(0), SeenAt: at(120), Ended: true,
			worst: presence{Impact: status.Impact{Buyers: 3, LongestWait: 100 * time.Second}, title: texts.Verbatim("why")},
		}

		var got []string
		for _, i := range (finalCount{over: []episode{over}, listed: map[string]bool{"a": true, "listed": true}}).incidents(c.waits, routeOf) {
			got = append(got, fmt.Sprint(i.ActivityID, ": ", strings.TrimSuffix(i.Title.EN, " for their order: why")))
		}

		if strings.Join(got, ", ") != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestACountSaysWhenItHasStoppedAtItsLimit(t *testing.T) {
	t.Parallel()

	start := time.Unix(1e9, 0)
	over := episode{StartedAt: start, SeenAt: start.Add(time.Minute), worst: presence{title: texts.Verbatim("why")}}

	for _, truncated := range []bool{false, true} {
		title := over.withWaits([]status.EndedWait{{From: start, Until: over.SeenAt, Truncated: truncated}}).Title
		if strings.HasPrefix(title.EN, "At least") != truncated || strings.Contains(title.ZH, "100,000") != truncated {
			t.Errorf("truncated: %t: %+v", truncated, title)
		}
	}
}
