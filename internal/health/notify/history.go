package notify

import (
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/health/status"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/texts"
)

// maxUnsaved bounds the incidents that wait for PostgreSQL. The oldest are kept, since they tell how it began.
const maxUnsaved = 1000

// history records the incidents that have no task, for the timeline.
type history struct {
	current map[subject]*episode
	unsaved []*episode // the oldest first
	over    []episode  // whose buyers are to be counted from the orders

	routeOf      func(activityID string) int
	absences     absences
	absencesOver []*absence // likewise to be counted

	// The last polls that found an incident with waiting buyers, and one with another symptom, which is about stock.
	buyersSeenAt, stockSeenAt time.Time
}

type subject struct{ problem, activityID string }

// episode is an incident from its first poll until it has stayed away for [pollsToResolve].
type episode struct {
	pgstore.Incident

	worst  presence
	outage bool
	fired  bool
	misses int
	queued bool
	saved  pgstore.Incident
}

// presence is what one poll has found of a subject. Its figures leave out the problems that have a task.
type presence struct {
	status.Impact

	title       texts.Text // of the problem with the highest count
	titleCount  int64
	count       int64 // of all problems
	withoutTask int

	isSymptom, outage, firing bool

	absence *absence // of the consumer group, if that explains it
}

func (p *presence) add(i status.Incident) {
	if i.Count >= p.titleCount {
		p.title = i.Title
		p.titleCount = i.Count
	}

	p.Impact = p.Plus(i.Impact)
	p.count += i.Count
	p.withoutTask++
	p.isSymptom = p.isSymptom || i.IsSymptom
}

// outdoes reports whether its title has worse figures than an earlier one. Those of waiting buyers are not in the title,
// so theirs keeps the reason that operators were notified of.
func (p *presence) outdoes(earlier presence) bool {
	lastedLonger := p.Buyers == 0 && p.Lasted > earlier.Lasted

	return p.count > earlier.count || (p.count == earlier.count && lastedLonger)
}

func (p *presence) describe() texts.Text {
	title := p.title
	if p.withoutTask > 1 {
		title = texts.Say("problem.more_alike", "first", title, "n", p.withoutTask-1)
	}

	return p.Describe(title)
}

func (h *history) presences(r reading, notified state) map[subject]presence {
	found := map[subject]presence{}

	for _, t := range r.troubles {
		_, firing := notified.find(t.Key)

		for _, i := range t.Incidents {
			key := subject{i.Problem, i.ActivityID}

			var cause *absence
			if i.AwaitsConsumer() {
				cause = h.absences.explaining(h.routeOf(i.ActivityID))
			}
			if cause != nil {
				key.problem = pgstore.ConsumerAbsent
			}

			p := found[key]
			p.absence = cause
			p.outage = t.Outage
			p.firing = p.firing || firing

			if !i.HasTask {
				p.add(i)
			}

			found[key] = p
		}
	}

	return found
}

// observe takes a poll that began at the given time, and the state that follows from it.
func (h *history) observe(began time.Time, r reading, notified state) {
	if h.current == nil {
		h.current = map[subject]*episode{}
	}

	h.absences.observe(r.StatusSummary.Groups, began)

	found := h.presences(r, notified)
	for key, p := range found {
		if h.current[key] == nil && p.withoutTask > 0 {
			h.begin(key, began, p)
		}
	}

	inOutage := r.StatusSummary.PostgresDown || slices.ContainsFunc(r.troubles, func(t status.Trouble) bool { return t.Outage })
	for key, e := range h.current {
		p, present := found[key]

		switch {
		case present:
			h.backdate(e, began, p)
			e.hit(p)
		case inOutage && !e.outage && !e.Ended: // the outage may hide it
			e.SeenAt = time.Now()
		default:
			e.miss()
		}

		h.enqueue(e)
		if e.misses >= pollsToResolve {
			delete(h.current, key)
			h.noteOver(e)
		}
	}

	h.noteSymptoms(began, r)

	if over := h.absences.takeEnded(); len(h.absencesOver) < maxUnsaved {
		h.absencesOver = append(h.absencesOver, over...)
	}
}

func (h *history) begin(key subject, polledAt time.Time, p presence) {
	e := &episode{Problem: key.problem, ActivityID: key.activityID, StartedAt: polledAt, outage: p.outage}
	h.current[key] = e

	if a := p.absence; a != nil {
		e.StartedAt = a.start()
		a.episodes = append(a.episodes, e)
	}
}

// forget drops what is not yet stored, once another instance keeps the record.
func (h *history) forget() {
	clear(h.current)
	h.absences = absences{}
}

func (h *history) noteSymptoms(polledAt time.Time, r reading) {
	for _, t := range r.troubles {
		for _, i := range t.Incidents {
			if i.Buyers > 0 {
				h.buyersSeenAt = polledAt
			} else if i.Lasted > 0 {
				h.stockSeenAt = polledAt
			}
		}
	}
}

// backdate moves an episode's start to that of its first symptom. A cause does not reach back into the time in which
// another incident had the symptom: an outage did not begin when buyers started to wait for a dead consumer.
func (h *history) backdate(e *episode, polledAt time.Time, p presence) {
	if e.worst.Lasted > 0 {
		return
	}

	start := polledAt.Add(-p.Lasted)
	seenAt := h.stockSeenAt
	if p.Buyers > 0 && !p.isSymptom {
		start = polledAt.Add(-p.LongestWait)
		seenAt = h.buyersSeenAt
	}

	if !p.isSymptom && start.Before(seenAt) {
		start = seenAt
	}

	if start.Before(e.StartedAt) {
		e.StartedAt = start
	}
}

// hit keeps the title that operators were notified of, with the worst figures so far.
func (e *episode) hit(p presence) {
	if p.withoutTask > 0 {
		impact := e.worst.Worst(p.Impact)
		if !e.fired || p.outdoes(e.worst) {
			e.worst = p
		}

		e.worst.Impact = impact
		e.fired = e.fired || p.firing
		e.Title = e.worst.describe()
		e.Extent = max(e.worst.count, int64(impact.Buyers))
	}

	e.Intermittent = e.Intermittent || e.Ended
	e.Ended = false
	e.SeenAt = time.Now()
	e.misses = 0
}

func (e *episode) miss() {
	if !e.Ended {
		e.Ended = true
		e.SeenAt = time.Now()
	}

	e.misses++
}

func (h *history) enqueue(e *episode) {
	changed := e.Ended != e.saved.Ended || e.SeenAt.Sub(e.saved.SeenAt) >= pgstore.IncidentRefresh
	if e.fired && changed && !e.queued && len(h.unsaved) < maxUnsaved {
		e.queued = true
		h.unsaved = append(h.unsaved, e)
	}
}

// save keeps what it could not store for the next call.
func (h *history) save(ctx context.Context, record func(context.Context, pgstore.Incident) error) error {
	for len(h.unsaved) > 0 {
		e := h.unsaved[0]
		if err := record(ctx, e.Incident); err != nil {
			return err
		}

		e.RecordedStart = e.StartedAt
		e.saved = e.Incident
		e.queued = false
		h.unsaved = h.unsaved[1:]
	}

	return nil
}
