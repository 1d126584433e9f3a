package inspect

import (
	"maps"
	"slices"

	"github.com/seckill/reconciler/internal/texts"
)

// Incident is a trouble as the timeline of one activity shows it.
type Incident struct {
	Problem    string // the same for all SKUs, and for as long as it lasts
	ActivityID string // empty if it concerns all
	Title      texts.Text
	HasTask    bool // the timeline shows that task
}

// incidentsOf splits a trouble by activity. A deliberate pause is no incident.
func incidentsOf(t Trouble, problems []Problem) (all []Incident) {
	switch {
	case t.Reminder:
		return nil
	case t.Outage:
		return []Incident{{Problem: t.Key, Title: t.Title}}
	}

	for _, p := range problems {
		activities := byActivity{p.version.ActivityID: 1}
		if p.version.ActivityID != "" { // waiting buyers are summed up under one of their sales
			activities = activities.plus(p.affected)
			delete(activities, "")
		}

		for _, id := range slices.Sorted(maps.Keys(activities)) {
			all = append(all, Incident{Problem: p.kind, ActivityID: id, Title: p.Title, HasTask: p.task != 0})
		}
	}

	return all
}
