package returns

import (
	"context"
	"slices"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// beingCounted reports whether the scope was paused for a roll or a recount. Both need a stock that stands still,
// and nobody could buy a returned unit meanwhile.
func (s *sweep) beingCounted(ctx context.Context, scope reservation.Scope) (bool, error) {
	registered, err := s.Postgres.Scope(ctx, scope)
	if err != nil || registered.State != reservation.ScopePaused {
		return false, err
	}
	if registered.Successor != 0 {
		// A roll may wait for minutes before it counts. What comes back until then moves to the new version.
		stock := s.Redis.Snapshots(ctx, []reservation.Scope{scope})[0]
		return stock.Pending+stock.Expiry == 0, stock.Err
	}
	tasks, err := s.Postgres.Tasks(ctx, pgstore.TaskFilter{States: pgstore.Unresolved, Kinds: reservation.RecountedKinds()})
	return slices.ContainsFunc(tasks, func(t pgstore.Task) bool {
		of, err := reservation.ParseTag(t.Scope)
		return err == nil && of.VersionID() == scope.VersionID()
	}), err
}
