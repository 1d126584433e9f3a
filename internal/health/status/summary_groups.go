package status

import (
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/worker"
)

// GroupReading is the daemon's last reading of a consumer group, for the record of incidents.
type GroupReading struct {
	worker.Group

	NeededSince time.Time // when the first of its open or imminent sales began to need it; zero if it has none
}

// NoConsumer says that the group has no members.
func NoConsumer(group string) texts.Text {
	reason, _ := explainGroup(worker.Group{Name: group})
	return reason
}

// groupReadings has one reading for each route of the settings, in their order.
func (f *facts) groupReadings(s sales) []GroupReading {
	routes := f.Config.RocketMQ.Routed()
	readings := make([]GroupReading, len(routes))

	for i := range routes {
		readings[i].Group = worker.Group{Name: routes[i].ConsumerGroup, Topic: routes[i].Topic, Online: -1}
		for _, g := range f.measuredGroups() {
			if readings[i].SameAs(g) {
				readings[i].Group = g
				break
			}
		}
	}

	for i, b := range f.Scopes {
		if !f.needsConsumer(i, s) {
			continue
		}

		r := &readings[f.Config.RocketMQ.RouteOf(b.Scope.ActivityID)]
		if since := latest(b.StartsAt.Add(-consumerLead), b.CreatedAt); r.NeededSince.IsZero() || since.Before(r.NeededSince) {
			r.NeededSince = since
		}
	}

	return readings
}

// AwaitsConsumer reports whether a group without members would explain the incident.
func (i Incident) AwaitsConsumer() bool {
	return i.ActivityID != "" && !i.HasTask && (i.Problem == kindNoConsumer || i.Problem == pgstore.WaitingBuyers+worker.WaitQueued)
}
