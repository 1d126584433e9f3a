package stores

import (
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
)

// retentionMark remembers up to which end of a retention all of them have passed,
// each by the time of its scope's own node, so that a pass need not ask for scopes
// of last year. PostgreSQL's clock has no part in it: far ahead it would call
// scopes over that sell.
type retentionMark struct {
	mu   sync.Mutex
	upTo time.Time
}

// retainedAfter is the mark: scopes whose retention ends later are to be looked at.
func (m *retentionMark) retainedAfter() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.upTo
}

// note takes in what a pass saw of the scopes whose retention ends after the mark.
func (m *retentionMark) note(registered []pgstore.RegisteredScope, snapshots []redisstore.Snapshot) {
	until := m.retainedAfter()
	var first time.Time // the end of the first retention that has not passed, as far as is known
	for i, r := range registered {
		switch {
		case !retentionPassed(r, snapshots[i]):
			if first.IsZero() || r.RetentionUntil.Before(first) {
				first = r.RetentionUntil
			}
		case r.RetentionUntil.After(until):
			until = r.RetentionUntil
		}
	}
	if !first.IsZero() && !until.Before(first) {
		until = first.Add(-time.Microsecond) // PostgreSQL's resolution
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if until.After(m.upTo) {
		m.upTo = until
	}
}

// retentionPassed says whether a scope's retention has passed by the time of its
// own node: the later one of its meta's and the registered one.
func retentionPassed(r pgstore.RegisteredScope, snapshot redisstore.Snapshot) bool {
	if snapshot.Err != nil {
		return false
	}
	retentionMS := r.RetentionUntil.UnixMilli()
	if snapshot.RetentionUntilMS > 0 {
		retentionMS = max(retentionMS, snapshot.RetentionUntilMS)
	}
	return snapshot.TimeMS >= retentionMS
}
