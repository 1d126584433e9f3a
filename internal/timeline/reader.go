package timeline

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// The order times of a large activity are reused for a while, so that open pages do not keep scanning the shop's table.
const (
	manyOrders = 5_000
	ordersKept = 30 * time.Second
)

// Reader reads timelines. Its zero value is ready, and it is safe for concurrent use.
type Reader struct {
	mu     sync.Mutex
	recent map[ordersKey]recentOrders
}

// ordersKey identifies the buckets whose orders were read.
type ordersKey struct {
	first, last reservation.Scope
	buckets     int
}

type recentOrders struct {
	times  []pgstore.OrderTimes
	readAt time.Time
}

// Read makes the timeline of some buckets of one activity, in a fixed number of queries. It does not fail, so that the
// page or report around it stays readable. Orders are read last, since only they grow with every sale.
func (r *Reader) Read(ctx context.Context, store *pgstore.Store, scopes []pgstore.RegisteredScope) Timeline {
	records, err := store.ActivityRecords(ctx, scopes)
	if err != nil {
		return Timeline{Events: []Event{}, Unread: err.Error()}
	}
	orders, err := r.orderTimes(ctx, store, scopes)
	t := Timeline{Events: Of(Facts{records, scopes, orders})}
	if err != nil {
		t.Unread = err.Error()
	}
	return t
}

func (r *Reader) orderTimes(ctx context.Context, store *pgstore.Store, scopes []pgstore.RegisteredScope) ([]pgstore.OrderTimes, error) {
	key := ordersKey{scopes[0].Scope, scopes[len(scopes)-1].Scope, len(scopes)}
	r.mu.Lock()
	maps.DeleteFunc(r.recent, func(_ ordersKey, o recentOrders) bool { return time.Since(o.readAt) > ordersKept })
	recent, kept := r.recent[key]
	r.mu.Unlock()
	if kept {
		return recent.times, nil
	}
	times, err := store.OrderTimes(ctx, scopes)
	orders := 0
	for _, o := range times {
		orders += len(o.Times)
	}
	if err == nil && orders >= manyOrders {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.recent == nil {
			r.recent = map[ordersKey]recentOrders{}
		}
		r.recent[key] = recentOrders{times, time.Now()}
	}
	return times, err
}
