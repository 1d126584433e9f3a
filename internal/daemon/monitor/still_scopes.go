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
	// alwaysRead is how many scopes a page reads afresh in any case. So a small shop sees no old number, and a large one
	// notices when Redis is down.
	alwaysRead = 200
)

// stillScopes spares Redis the scopes of ended sales that stand still, which are most scopes of a shop. Nothing is
// decided from an old reading, and the status summary does not judge the numbers of a sale that has ended.
type stillScopes struct {
	mu   sync.Mutex
	last map[reservation.Scope]endedReading
}

type endedReading struct {
	redisstore.Snapshot
	at    time.Time
	still bool // the reading before showed the same
}

// goodForJobs reports whether a job may use the reading in place of a new one.
func (e endedReading) goodForJobs() bool { return e.still && time.Since(e.at) < stillKept }

// goodForPages allows more, so that a job has mostly renewed a reading before an operator would have to wait for that.
func (e endedReading) goodForPages() bool {
	return time.Since(e.at) < time.Minute || e.still && time.Since(e.at) < 2*stillKept
}

// Snapshots returns the numbers of all live scopes for somebody who waits. Those of a sale that ended over an hour ago,
// and has no undecided reservation, may be some minutes old. patience bounds each batch.
func (m *Monitor) Snapshots(ctx context.Context, live []pgstore.RegisteredScope, patience time.Duration) []redisstore.Snapshot {
	return m.still.snapshotsUnless(ctx, live, func(i int, e endedReading) bool { return i >= alwaysRead && e.goodForPages() },
		func(ctx context.Context, due []reservation.Scope) []redisstore.Snapshot {
			return m.stores.Redis.SnapshotsWithin(ctx, due, patience)
		})
}

type snapshotReader func(context.Context, []reservation.Scope) []redisstore.Snapshot

// snapshots returns the numbers of the scopes for a job. It calls read for those that may have changed.
func (s *stillScopes) snapshots(ctx context.Context, registered []pgstore.RegisteredScope, read snapshotReader) []redisstore.Snapshot {
	return s.snapshotsUnless(ctx, registered, func(_ int, e endedReading) bool { return e.goodForJobs() }, read)
}

// snapshotsUnless reads each scope unless its last reading is good enough.
func (s *stillScopes) snapshotsUnless(
	ctx context.Context, registered []pgstore.RegisteredScope, good func(position int, last endedReading) bool, read snapshotReader,
) []redisstore.Snapshot {
	s.mu.Lock()
	last := s.last // replaced, never changed
	s.mu.Unlock()
	snapshots, next := make([]redisstore.Snapshot, len(registered)), make(map[reservation.Scope]endedReading, len(last))
	var due []reservation.Scope
	var positions []int
	for i, r := range registered {
		if before := last[r.Scope]; good(i, before) && longOver(r, before.Snapshot) { // it may have been extended since
			snapshots[i], next[r.Scope] = before.Snapshot, before
		} else {
			due, positions = append(due, r.Scope), append(positions, i)
		}
	}
	for k, now := range read(ctx, due) {
		snapshots[positions[k]] = now
		if r := registered[positions[k]]; longOver(r, now) {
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

func longOver(r pgstore.RegisteredScope, s redisstore.Snapshot) bool {
	return s.Err == nil && s.Pending+s.Expiry == 0 && time.UnixMilli(s.TimeMS).Sub(r.EndsAt) > endedFor
}
