package status

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/worker"
)

// Incident is a trouble as the timeline of one activity shows it.
type Incident struct {
	Impact

	Problem    string     // the same for all SKUs, and for as long as it lasts
	ActivityID string     // empty if it concerns all
	Title      texts.Text // without the waiting buyers: see [Impact.Describe]
	Count      int64      // the units or orders that Title counts, or else 1
	HasTask    bool       // the timeline shows that task
	IsSymptom  bool       // otherwise it is a cause, and its symptom may have had another one before
}

// Impact is what the symptoms of a problem amount to.
type Impact struct {
	Lasted time.Duration // since the first of them began; 0 if that is unknown

	Buyers      int // who wait
	LongestWait time.Duration
	MayBeOver   bool // some of those buyers may have been rejected
	Truncated   bool // the count has stopped at its limit, so more buyers may have waited
	Queued      bool // some wait for their consumer group, and so does everybody who comes after them
}

// Plus adds the impact on other sales.
func (i Impact) Plus(other Impact) Impact {
	sum := i.Worst(other)
	sum.Buyers = i.Buyers + other.Buyers

	return sum
}

// Worst takes each figure from the one of two moments at which it was higher.
func (i Impact) Worst(other Impact) Impact {
	return Impact{
		Lasted: max(i.Lasted, other.Lasted), Buyers: max(i.Buyers, other.Buyers),
		LongestWait: max(i.LongestWait, other.LongestWait), MayBeOver: i.MayBeOver || other.MayBeOver, Queued: i.Queued || other.Queued,
		Truncated: i.Truncated || other.Truncated,
	}
}

// Describe puts the waiting buyers before the title of an incident.
func (i Impact) Describe(title texts.Text) texts.Text {
	if i.Buyers == 0 {
		return title
	}

	buyers := waited(i.Buyers, i.LongestWait, !i.MayBeOver)
	if i.Truncated {
		buyers = texts.Say("wait.at_least", "waited", buyers)
	}

	return texts.Say("labelled", "label", buyers, "text", title)
}

// impacts are by activity. The key "" holds those on no single activity.
type impacts map[string]Impact

// plus returns the sum, and may change m.
func (m impacts) plus(other impacts) impacts {
	if m == nil {
		m = impacts{}
	}
	for activity, impact := range other {
		m[activity] = m[activity].Plus(impact)
	}

	return m
}

func impactOfWait(w worker.Wait) impacts {
	return impacts{w.Sale.ActivityID: {
		Lasted: w.Longest, Buyers: w.Buyers, LongestWait: w.Longest, MayBeOver: w.Cause == worker.WaitUnknown, Queued: w.Cause == worker.WaitQueued,
	}}
}

// withNewcomers adds the buyers who came too recently for the daemon to count them. While a group has no members, every
// undecided reservation waits, as far as the group's backlog has a message for it.
func (f *facts) withNewcomers(w waiting) impacts {
	if w.offline == nil {
		return w.impact
	}

	undecided := map[string]int64{}
	for i, s := range f.Scopes {
		undecided[s.Scope.ActivityID] += f.Snapshots[i].Expiry
	}

	uncounted := max(w.offline.Lag-int64(w.Buyers), 0) // the activities share the backlog

	all := impacts{}
	for _, activity := range slices.Sorted(maps.Keys(w.impact)) {
		impact := w.impact[activity]
		recent := max(undecided[activity]-int64(impact.Buyers), 0)
		newcomers := min(recent, uncounted)

		uncounted -= newcomers
		impact.Buyers += int(newcomers)
		all[activity] = impact
	}

	return all
}

// incidentsOf splits a trouble by activity. A deliberate pause is no incident.
func incidentsOf(t Trouble, problems []Problem) (all []Incident) {
	switch {
	case t.Reminder:
		return nil
	case t.Outage:
		return []Incident{{Impact: totalImpact(problems), Problem: t.Key, Title: t.Title, Count: 1}}
	}

	for _, p := range problems {
		for _, id := range p.activities() {
			impact := p.impact[id]
			if id == "" {
				impact = totalImpact([]Problem{p})
			}

			all = append(all, Incident{
				Impact: impact, Problem: p.kind, ActivityID: id, Title: cmp.Or(p.reason, p.Title), Count: p.countInTitle(),
				HasTask: p.task != 0, IsSymptom: p.isSymptom,
			})
		}
	}

	return all
}

// activities lists those whose timelines show the problem. The id "" stands for all.
func (p Problem) activities() []string {
	ids := map[string]bool{p.version.ActivityID: true}
	if p.version.ActivityID == "" && p.kind != kindNoConsumer {
		return []string{""}
	}

	for id := range p.impact { // waiting buyers are summed up under one of their sales
		ids[id] = true
	}
	delete(ids, "")

	return slices.Sorted(maps.Keys(ids))
}

func (p Problem) countInTitle() int64 {
	if !p.reason.IsZero() { // it counts buyers, who are in its impact
		return 1
	}

	return max(p.count, 1)
}

func totalImpact(problems []Problem) (total Impact) {
	for _, p := range problems {
		for _, impact := range p.impact {
			total = total.Plus(impact)
		}
	}

	return total
}
