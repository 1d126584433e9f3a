package console

import (
	"context"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/timeline"
)

// The bounds of an activity's timeline. The audit page has all that the daemon and operators did.
const (
	recentEvents = 15
	mostEvents   = 200
)

// timelineData is a timeline with its older events folded away.
type timelineData struct {
	Earlier, Recent []timeline.Event
	Incomplete      bool
}

// timelineOf reads on the reconciliations' connections, so that an open page cannot delay the workers.
func (c *Console) timelineOf(ctx context.Context, scopes []pgstore.RegisteredScope) timelineData {
	ctx, cancel := c.withPatience(ctx)
	defer cancel()
	t := c.timelines.Read(ctx, c.Daemon.SaleReports().Postgres, scopes)
	if t.Unread != "" {
		c.Log.DebugContext(ctx, "the timeline is incomplete", "activity", scopes[0].Scope.ActivityID, "error", t.Unread)
	}
	events := t.AtMost(mostEvents)
	fold := max(len(events)-recentEvents, 0)
	return timelineData{events[:fold], events[fold:], t.Unread != ""}
}
