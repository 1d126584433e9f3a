package sales

import (
	"cmp"
	"context"
	"time"

	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

func (m *Manager) currentVersion(ctx context.Context, activityID string) (int64, error) {
	current, known, err := m.Redis.CurrentVersion(ctx, activityID)
	if !known {
		return stores.NoVersion, err
	}
	return current, nil
}

// Availabilities returns one result for each scope. The error explains the first that is [stores.Unknown].
func (m *Manager) Availabilities(ctx context.Context, scopes []pgstore.RegisteredScope) ([]stores.Availability, error) {
	buckets := make([]stores.LiveBucket, len(scopes))
	current, unread := map[string]int64{}, map[string]error{}
	var running []reservation.Scope
	for i, snapshot := range m.Redis.Snapshots(ctx, pgstore.ScopesOf(scopes)) {
		id := scopes[i].Scope.ActivityID
		if _, asked := current[id]; !asked && snapshot.Err == nil {
			current[id], unread[id] = m.currentVersion(ctx, id)
		}
		snapshot.Err = cmp.Or(snapshot.Err, unread[id])
		buckets[i] = stores.LiveBucket{RegisteredScope: scopes[i], Redis: snapshot, Current: current[id], ReadAt: time.Now()}
		if snapshot.Err == nil && !buckets[i].Ended() {
			running = append(running, scopes[i].Scope)
		}
	}
	refused := m.Redis.RefusedWrites(ctx, running)
	all := make([]stores.Availability, len(scopes))
	var first error
	for i, b := range buckets {
		b.Refused = refused[b.Scope]
		if all[i] = b.Availability(); all[i] == stores.Unknown {
			first = cmp.Or(first, b.Redis.Err)
		}
	}
	return all, first
}
