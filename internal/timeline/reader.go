package timeline

import (
	"context"
	"maps"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/figures"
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
	orders map[reservation.VersionID]figures.Orders
	readAt time.Time
}

// Activity is a timeline, with what it knows of each version.
type Activity struct {
	Timeline

	Orders  map[reservation.VersionID]figures.Orders // nil if they could not be read. Other readers share it
	SoldOut map[reservation.VersionID]SoldOut        // the same for all versions that rolls have joined
}

// Read makes the timeline of some buckets of one activity, in a fixed number of queries. It does not fail, so that the
// page or report around it stays readable. Orders are read last, since only they grow with every sale.
func (r *Reader) Read(ctx context.Context, store *pgstore.Store, scopes []pgstore.RegisteredScope) Activity {
	records, err := store.ActivityRecords(ctx, scopes)
	if err != nil {
		return Activity{Timeline: Timeline{Events: []Event{}, Unread: err.Error()}}
	}
	orders, err := r.orders(ctx, store, scopes)
	a := Of(Facts{records, scopes, orders})
	if err != nil {
		a.Unread = err.Error()
	}
	return a
}

func (r *Reader) orders(ctx context.Context, store *pgstore.Store, scopes []pgstore.RegisteredScope) (map[reservation.VersionID]figures.Orders, error) {
	key := ordersKey{scopes[0].Scope, scopes[len(scopes)-1].Scope, len(scopes)}
	r.mu.Lock()
	maps.DeleteFunc(r.recent, func(_ ordersKey, o recentOrders) bool { return time.Since(o.readAt) > ordersKept })
	recent, kept := r.recent[key]
	r.mu.Unlock()
	if kept {
		return recent.orders, nil
	}
	orders, err := figures.ReadOrders(ctx, store, scopes)
	var count int64
	for _, o := range orders {
		count += o.Active + o.Cancelled
	}
	if count >= manyOrders {
		r.mu.Lock()
		defer r.mu.Unlock()
		if r.recent == nil {
			r.recent = map[ordersKey]recentOrders{}
		}
		r.recent[key] = recentOrders{orders, time.Now()}
	}
	return orders, err
}
