// Package timeline tells what happened in an activity, and sums up the audit trail in the same words.
//
// Events are derived from the registry, the audit trail, claims, tasks, incidents and order times. Nothing is stored or
// estimated, so an event disappears with its records.
//
//   - Rejections appear up to 15 minutes late if the consumer calls reject_reservation without its scope.
//   - A halt shows the highest number of buyers that it kept waiting.
//   - An incident counts buyers once they have waited 30 seconds, and again from their claims a minute after its end. A
//     recurrence within a minute extends it, as does any beyond twelve a day. It is lost if the leader restarts while
//     PostgreSQL is down.
//   - A returned unit counts once, even if its return is repeated. The return is recorded first, so after a crash it can
//     count although the order was paid and the unit never went back on sale.
package timeline

import (
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// Timeline is the events of an activity, the oldest first. Its JSON form is part of docs/account.schema.json.
type Timeline struct {
	Events []Event `json:"events"`
	Unread string  `json:"unread"` // why events may be missing, or empty
}

// Kind says what an event is about.
type Kind string

// The kinds of events.
const (
	Sale       Kind = "sale" // it opened, sold out or ended
	TaskOpened Kind = "task_opened"
	TaskClosed Kind = "task_closed"
	Daemon     Kind = "daemon"
	Command    Kind = "command"
	Decision   Kind = "decision" // a command that decided tasks

	IncidentBegan Kind = "incident_began" // a problem without a task, such as an outage
	IncidentEnded Kind = "incident_ended"
)

// Event is one line of a timeline.
type Event struct {
	At     time.Time  `json:"at"` // when it began
	Kind   Kind       `json:"kind"`
	Actor  string     `json:"actor"` // the operator, or empty
	What   texts.Text `json:"text"`  // it follows the operator's name
	Reason string     `json:"reason"`
	// TaskKind and SKUs are what a [Decision] was about.
	TaskKind string   `json:"task_kind,omitempty"`
	SKUs     []string `json:"skus,omitempty"`
}

// Facts are the records that a timeline is made from.
type Facts struct {
	pgstore.ActivityRecords

	Scopes []pgstore.RegisteredScope // of one activity. Records of its other SKUs and versions are ignored
	Orders map[reservation.VersionID]figures.Orders
}

// Of derives the events from the facts.
func Of(f Facts) Activity {
	wanted := map[reservation.VersionID]bool{}
	for _, r := range f.Scopes {
		wanted[r.Scope.VersionID()] = true
	}
	tasks := slices.DeleteFunc(slices.Clone(f.Tasks), func(t pgstore.Task) bool { return !concerns(t, wanted) })
	records := f.records(wanted, tasks)
	sales := salesOnOffer(f, records)
	events := append([]Event{}, saleEvents(sales, f.Now)...)
	for _, b := range batchesOf(records, haltEnds(tasks)...) {
		events = append(events, b.event())
	}
	events = append(events, taskEvents(tasks, wanted)...)
	events = append(events, incidentEvents(f.Incidents, lossesAmong(tasks), f.Now)...)
	for i := range events {
		events[i].At = events[i].At.UTC()
	}
	slices.SortStableFunc(events, func(a, b Event) int { return a.At.Compare(b.At) })

	absences := slices.DeleteFunc(slices.Clone(f.Incidents), func(i pgstore.Incident) bool { return i.Problem != pgstore.ConsumerAbsent })

	return Activity{Timeline{Events: events}, f.Orders, soldOutOf(sales), absences}
}

// AtMost returns up to n events. It drops the oldest, and the daemon's routine work before any other.
func (t Timeline) AtMost(n int) []Event {
	excess := len(t.Events) - n
	kept := slices.DeleteFunc(slices.Clone(t.Events), func(e Event) bool {
		drop := excess > 0 && e.Kind == Daemon
		if drop {
			excess--
		}
		return drop
	})
	return kept[max(excess, 0):]
}

// Decisions lists the commands that decided tasks. known is false if the audit trail could not be read.
func (t Timeline) Decisions() (decisions []Event, known bool) {
	for _, e := range t.Events {
		if e.Kind == Decision {
			decisions = append(decisions, e)
		}
	}
	return decisions, len(t.Events) > 0 || t.Unread == ""
}

func earlier(a, b time.Time) time.Time {
	if b.Before(a) {
		return b
	}
	return a
}

func later(a, b time.Time) time.Time {
	if b.After(a) {
		return b
	}
	return a
}
