package notify

import (
	"maps"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/texts"
)

// growthToEscalate is the factor by which a reported incident must grow to be reported again.
const growthToEscalate = 10

// extent compares an incident with what was reported of it. Its maps hold counts by activity.
type extent struct {
	reported map[string]int64
	peak     map[string]int64 // within the current window
	polls    int              // in that window
	exceeded int              // consecutive polls that found it beyond what was reported
}

// report records the counts that operators were notified of.
func (e *extent) report(affected map[string]int64) {
	e.reported = larger(e.reported, affected)
	e.exceeded = 0
}

// observe records one poll. Counts that stay lower for a whole window lower the baseline, so a relapse notifies again.
func (e *extent) observe(affected map[string]int64) {
	if len(e.reported) == 0 { // it was reported without a count, as affecting everybody
		e.report(affected)
	}
	if e.exceededBy(affected) {
		e.exceeded++
	} else {
		e.exceeded = 0
	}
	e.peak = larger(e.peak, affected)
	e.polls++
	if e.polls < flapWindowPolls {
		return
	}
	for activity, n := range e.reported {
		e.reported[activity] = min(n, e.peak[activity])
	}
	e.peak, e.polls = nil, 0
}

func (e *extent) exceededBy(affected map[string]int64) bool {
	for activity := range affected {
		if activity != "" && e.reported[activity] == 0 {
			return true
		}
	}
	return total(affected) >= growthToEscalate*max(total(e.reported), 1)
}

func larger(a, b map[string]int64) map[string]int64 {
	both := map[string]int64{}
	maps.Copy(both, a)
	for activity, n := range b {
		both[activity] = max(both[activity], n)
	}
	return both
}

func total(affected map[string]int64) (sum int64) {
	for _, n := range affected {
		sum += n
	}
	return sum
}

// escalate marks the reported incidents that have spread, and reports whether there is one. They share one
// notification, and the pause before the next doubles each time.
func (w *watcher) escalate(fired bool) bool {
	w.quiet++
	if w.quiet > 2*flapWindowPolls || len(w.current.firing) == 0 {
		w.escalationGap = pollsToResolve
	}
	if fired {
		w.quiet = 0
	}
	w.inheritFromLiftedHalts()
	var spread []*incident
	outages := w.outages()
	for _, known := range w.incidents {
		if !known.firingSince.IsZero() && known.misses == 0 && known.extent.exceeded >= pollsToFire && !slices.ContainsFunc(outages, known.mayBeSymptomOf) {
			spread = append(spread, known)
		}
	}
	if len(spread) == 0 || !fired && w.quiet < w.escalationGap { // a notification that is sent anyway includes them
		return false
	}
	for _, known := range spread {
		known.extent.report(known.Affected)
		known.escalation++
	}
	w.quiet, w.escalationGap = 0, min(2*w.escalationGap, flapWindowPolls)
	return true
}

// inheritFromLiftedHalts keeps an incident that shrinks from escalating. Waiting buyers are attributed to one halt, and
// move to the next when that is lifted.
func (w *watcher) inheritFromLiftedHalts() {
	var lifted map[string]int64
	for _, known := range w.incidents {
		if known.Halt != 0 && known.misses == 1 {
			lifted = larger(lifted, known.extent.reported)
		}
	}
	for _, known := range w.incidents {
		if lifted != nil && known.Halt != 0 && known.extent.exceeded > 0 {
			known.extent.report(lifted)
		}
	}
}

// maxListedActivities is how many activities a notification lists.
const maxListedActivities = 10

// spreadText says whom an escalated incident affects now.
func (r *incident) spreadText() texts.Text {
	activities := slices.DeleteFunc(slices.Sorted(maps.Keys(r.Affected)), func(id string) bool { return id == "" })
	if len(activities) == 0 {
		return texts.Say("call.grown", "n", total(r.Affected))
	}
	if len(activities) > maxListedActivities {
		activities = append(activities[:maxListedActivities], "…")
	}
	return texts.Say("call.spread", "n", total(r.Affected), "activities", strings.Join(activities, ", "))
}
