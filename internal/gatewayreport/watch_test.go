package gatewayreport

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestFailingCallsOpenOneTask(t *testing.T) {
	// A letter stands for ten seconds. Many calls fail in F and few in f, calls succeed in s, and r is a restart.
	for calls, want := range map[string]string{
		"FFFFFFFFFFFFssss":             "opened closed",
		"FFFFFFFFFFFFffffffffffFFffff": "opened",
		"FFFFFFFFFFFFr...FFFF":         "opened",
		"FFFFFFFFFFFF........":         "opened closed",
		"FF...FF...FF...FF...":         "opened",
		"FFFFF...............":         "",
		"FFFFssssFFFFssssFFFF":         "",
		"FFffffffffffffffFFff":         "",
		"ffffffffffffffffffff":         "",
	} {
		for phase := range 4 {
			if got := taskEvents(calls, phase); got != want {
				t.Errorf("%s, phase %d: %q, want %q", calls, phase, got, want)
			}
		}
	}
}

// taskEvents plays the calls to an instance, and checks every fourth of its reports.
func taskEvents(calls string, phase int) string {
	perReport := map[byte]ByCode{'F': {codeBusy: 100}, 'f': {codeBusy: 5}, 's': {"SOLD_OUT": 100}}
	reports := make([]Stored, 1)

	var (
		watch   Watch
		history History
		totals  Counts
		open    bool
		events  []string
	)

	for i := range 2 * len(calls) {
		if calls[i/2] == 'r' {
			reports = slices.Concat(reports, []Stored{{}})
			history = History{}
			totals = Counts{}
		}

		totals = totals.plus(Counts{Purchases: perReport[calls[i/2]]})
		last := &reports[len(reports)-1]
		last.At = noon.Add(time.Duration(i) * Interval)
		history.Update(&last.Report, last.At, totals)

		if i%4 != phase {
			continue
		}

		found := watch.Check(last.At, Reading{last.At, reports}.Assess(nil, nil), map[string]bool{CauseCallsFail: open})
		if lasting := len(found) > 0 && found[0].Lasting; lasting != open {
			open = lasting
			events = append(events, map[bool]string{true: "opened", false: "closed"}[open])
		}
	}

	return strings.Join(events, " ")
}
