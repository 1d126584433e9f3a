package notify

import (
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/report/inspect"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
)

// maxUnsaved bounds the incidents that wait for PostgreSQL. The oldest are kept, since they tell how it began.
const maxUnsaved = 1000

// history records the incidents that notify and have no task, for the timeline. The zero history is ready to use.
type history struct {
	current map[subject]*episode
	unsaved []*episode // the oldest first
}

type subject struct{ problem, activityID string }

// episode is an incident from its first poll until it has stayed away for [pollsToResolve].
type episode struct {
	pgstore.Incident

	outage bool
	fired  bool
	misses int
	queued bool
	saved  pgstore.Incident
}

// presence is what one poll has found of a subject.
type presence struct {
	title          texts.Text
	withoutTask    int
	outage, firing bool
}

func presences(r reading, notified state) map[subject]presence {
	found := map[subject]presence{}

	for _, t := range r.troubles {
		_, firing := notified.find(t.Key)

		for _, i := range t.Incidents {
			key := subject{i.Problem, i.ActivityID}
			p := found[key]
			p.outage = t.Outage
			p.firing = p.firing || firing

			if !i.HasTask {
				p.title = i.Title
				p.withoutTask++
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

	found := presences(r, notified)
	for key, p := range found {
		if h.current[key] == nil && p.withoutTask > 0 {
			h.current[key] = &episode{Incident: pgstore.Incident{Problem: key.problem, ActivityID: key.activityID, StartedAt: began}, outage: p.outage}
		}
	}

	inOutage := r.StatusSummary.PostgresDown || slices.ContainsFunc(r.troubles, func(t inspect.Trouble) bool { return t.Outage })
	for key, e := range h.current {
		p, present := found[key]

		switch {
		case present:
			e.hit(p)
		case inOutage && !e.outage && !e.Ended: // the outage may hide it
			e.SeenAt = time.Now()
		default:
			e.miss()
		}

		h.enqueue(e)
		if e.misses >= pollsToResolve {
			delete(h.current, key)
		}
	}
}

// hit keeps the title that operators were notified of.
func (e *episode) hit(p presence) {
	if !e.fired && p.withoutTask > 0 {
		e.fired = p.firing
		e.Title = p.title
		if p.withoutTask > 1 {
			e.Title = texts.Say("problem.more_alike", "first", p.title, "n", p.withoutTask-1)
		}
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

		e.saved = e.Incident
		e.queued = false
		h.unsaved = h.unsaved[1:]
	}

	return nil
}
