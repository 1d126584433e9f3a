package console

import (
	"context"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/timeline"
)

// The bounds of an activity's timeline. The audit page has what the daemon and operators did before.
const (
	recentEvents  = 15
	earlierEvents = 200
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
	t := timeline.Read(ctx, c.Daemon.SaleReports().Postgres, scopes)
	if t.Unread != "" {
		c.Log.DebugContext(ctx, "the timeline is incomplete", "activity", scopes[0].Scope.ActivityID, "error", t.Unread)
	}
	fold := max(len(t.Events)-recentEvents, 0)
	return timelineData{t.Events[max(fold-earlierEvents, 0):fold], t.Events[fold:], t.Unread != ""}
}
