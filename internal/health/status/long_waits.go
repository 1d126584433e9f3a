package status

import (
	"maps"
	"slices"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/worker"
)

// LongWait is the buyers who wait for one reason, of whom some have waited for [worker.LongWait].
type LongWait struct {
	Cause      string     `json:"cause"`
	Buyers     int        `json:"buyers"`
	LongestMS  int64      `json:"longest_ms"`
	Activities []string   `json:"activities"`
	Text       texts.Text `json:"text"` // who waits, why, and what to do
}

// LongWaits puts the result of a single walk into words. Unlike the status summary, it excuses no backlog, because one
// reading cannot tell a consumer that catches up from one that hangs.
func LongWaits(seen worker.Waits) []LongWait {
	var sums []waiting

	for _, w := range seen.Waits { // the longest first
		if w.Longest < worker.LongWait {
			continue
		}

		one := explainWait(w, seen.Groups)
		one.buyers = byActivity{w.Sale.ActivityID: int64(w.Buyers)}

		if i := slices.IndexFunc(sums, func(sum waiting) bool { return sum.reason == one.reason }); i >= 0 {
			sums[i].Buyers += w.Buyers
			sums[i].buyers = sums[i].buyers.plus(one.buyers)
		} else {
			sums = append(sums, one)
		}
	}

	all := make([]LongWait, len(sums))
	for i, w := range sums {
		who := texts.Say("labelled", "label", waited(w.Buyers, w.Longest, w.Cause != worker.WaitUnknown), "text", w.reason)
		all[i] = LongWait{w.Cause, w.Buyers, w.Longest.Milliseconds(), slices.Sorted(maps.Keys(w.buyers)), texts.Sentences(sentence(who), w.step)}
	}

	return all
}
