package monitor

import (
	"context"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/reservation"
)

const (
	endedFor  = time.Hour       // before a scope may count as still
	stillKept = 5 * time.Minute // how far metrics and charts may lag for such a scope
)

// stillScopes spares Redis the scopes of ended sales that stand still, which are most scopes of a shop. Only metrics
// and charts use it: nothing is decided from an old reading.
type stillScopes struct {
	mu   sync.Mutex
	last map[reservation.Scope]endedReading
}

type endedReading struct {
	redisstore.Snapshot
	at    time.Time
	still bool // the reading before showed the same
}

// snapshots returns the numbers of the scopes. It calls read for those that may have changed.
func (s *stillScopes) snapshots(
	ctx context.Context, registered []pgstore.RegisteredScope, read func(context.Context, []reservation.Scope) []redisstore.Snapshot,
) []redisstore.Snapshot {
	s.mu.Lock()
	last := s.last // replaced, never changed
	s.mu.Unlock()
	snapshots, next := make([]redisstore.Snapshot, len(registered)), map[reservation.Scope]endedReading{}
	var due []reservation.Scope
	var positions []int
	for i, r := range registered {
		if before := last[r.Scope]; before.still && time.Since(before.at) < stillKept {
			snapshots[i], next[r.Scope] = before.Snapshot, before
		} else {
			due, positions = append(due, r.Scope), append(positions, i)
		}
	}
	for k, now := range read(ctx, due) {
		snapshots[positions[k]] = now
		if r := registered[positions[k]]; now.Err == nil && now.Pending+now.Expiry == 0 && time.UnixMilli(now.TimeMS).Sub(r.EndsAt) > endedFor {
			before, known := last[r.Scope]
			before.TimeMS = now.TimeMS
			next[r.Scope] = endedReading{now, time.Now(), known && before.SnapshotReply == now.SnapshotReply}
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last = next
	return snapshots
}
