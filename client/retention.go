package client

import (
	"maps"
	"sync"
	"time"
)

// keepRetention is how long a retention time is remembered, once it has been read and has passed.
const keepRetention = 30 * 24 * time.Hour

// retentions remembers when sales expire, because Redis forgets that along with their keys. A gateway shares it with
// its catalog.
type retentions struct {
	mu      sync.RWMutex
	sales   map[saleKey]retention
	pruneAt int // number of entries
}

type retention struct{ until, readAt time.Time }

// until is zero if it is unknown.
func (r *retentions) until(key saleKey) time.Time {
	r.mu.RLock()
	defer r.mu.RUnlock()
	return r.sales[key].until
}

// retained reports whether a version's keys should still exist: its retention is not known to have passed.
func (r *retentions) retained(s Sale) bool {
	until := r.until(s.key())
	return until.IsZero() || time.Now().Before(until)
}

func (r *retentions) remember(key saleKey, until time.Time) {
	if r.until(key).Equal(until) {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.sales == nil {
		r.sales = map[saleKey]retention{}
	}
	if len(r.sales) >= r.pruneAt {
		maps.DeleteFunc(r.sales, func(_ saleKey, old retention) bool {
			return min(time.Since(old.until), time.Since(old.readAt)) > keepRetention
		})
		r.pruneAt = 2 * len(r.sales)
	}
	r.sales[key] = retention{until, time.Now()}
}
