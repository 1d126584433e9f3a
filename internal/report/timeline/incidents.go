package timeline

import (
	"strings"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/texts"
)

const incidentsDenied = "this login may not read the incidents: grant it SELECT on seckill.incident"

// incidentEvents tells the start of each incident, and the end of those that do not continue.
func incidentEvents(incidents []pgstore.Incident, lost losses, now time.Time) (events []Event) {
	for _, i := range incidents {
		events = append(events, Event{At: i.StartedAt, Kind: IncidentBegan, What: i.Title})

		phrase := "timeline.incident_ended"
		switch {
		case !i.Ended && now.Sub(i.SeenAt) <= pgstore.IncidentLasts:
			continue
		case !i.Ended:
			phrase = "timeline.incident_last_seen"
		case strings.HasPrefix(i.Problem, pgstore.WaitingBuyers) && lost.cutShort(i.StartedAt, i.SeenAt):
			phrase = "timeline.wait_lost"
		case i.Intermittent:
			phrase = "timeline.incident_flapped"
		}

		what := texts.Say(phrase, "after", elapsed(i.StartedAt, i.SeenAt), "title", i.Title)
		events = append(events, Event{At: i.SeenAt, Kind: IncidentEnded, What: what})
	}

	return events
}
