package console

import (
	"net/http"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/report/timeline"
	"github.com/seckill/reconciler/internal/texts"
)

const (
	incidentsWithin   = 24 * time.Hour
	overviewIncidents = 5
)

// incidentList is the overview's incidents of the last day, the newest first.
type incidentList struct {
	Rows []incidentRow
	More int
	Err  error
}

type incidentRow struct {
	StartedAt  time.Time
	What       texts.Text
	Activities []string // whose timelines show it
}

func (c *Console) recentIncidents(r *http.Request, scopes []pgstore.RegisteredScope) (list incidentList) {
	ctx, cancel := c.withPatience(r.Context())
	defer cancel()

	now := time.Now()
	incidents, err := c.Daemon.Postgres.IncidentsSince(ctx, now.Add(-incidentsWithin))
	list.Err = err
	joined := joinAbsences(incidents)
	if r.FormValue("incidents") == "" {
		joined, list.More = firstN(joined, overviewIncidents)
	}

	for _, records := range joined {
		list.Rows = append(list.Rows, rowOfIncident(records, scopes, now))
	}

	return list
}

// joinAbsences puts together the records that one absence of a consumer group has in several activities.
func joinAbsences(sorted []pgstore.Incident) (joined [][]pgstore.Incident) {
	for i, one := range sorted {
		if i > 0 && one.Problem == pgstore.ConsumerAbsent && sorted[i-1].Problem == one.Problem && sorted[i-1].StartedAt.Equal(one.StartedAt) {
			joined[len(joined)-1] = append(joined[len(joined)-1], one)
		} else {
			joined = append(joined, []pgstore.Incident{one})
		}
	}

	return joined
}

// rowOfIncident takes the records of one incident. Of several, it names the first activities with their buyers.
func rowOfIncident(records []pgstore.Incident, scopes []pgstore.RegisteredScope, now time.Time) incidentRow {
	whole := slices.MaxFunc(records, func(a, b pgstore.Incident) int { return a.SeenAt.Compare(b.SeenAt) })
	named, more := firstN(records, namedActivities)

	var activities []string
	var titles []texts.Text

	for _, i := range named {
		activities = append(activities, activitiesHitBy(i, scopes)...)
		titles = append(titles, texts.Say("timeline.in_activity", "title", i.Title, "activity", i.ActivityID))
	}

	if more > 0 {
		titles = append(titles, texts.Say("timeline.more_activities", "n", more))
	}
	if len(records) > 1 {
		whole.Title = texts.Clauses(titles...)
	}

	return incidentRow{whole.StartedAt, timeline.Summary(whole, now), activities}
}

// activitiesHitBy returns the first activities that have a page, and that an incident concerns. One that concerns all is
// linked to those that were on sale during it, or else to those that were awaiting their start.
func activitiesHitBy(i pgstore.Incident, scopes []pgstore.RegisteredScope) []string {
	var hit, waiting []string

	for _, s := range scopes {
		id := s.Scope.ActivityID

		switch {
		case i.ActivityID == id:
			return []string{id}
		case i.ActivityID != "", s.EndsAt.Before(i.StartedAt):
		case !s.StartsAt.After(i.SeenAt):
			hit = append(hit, id)
		case !s.CreatedAt.After(i.SeenAt):
			waiting = append(waiting, id)
		}
	}

	if hit == nil {
		hit = waiting
	}
	first, _ := firstN(slices.Compact(hit), overviewCampaigns)

	return first
}
