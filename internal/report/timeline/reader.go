package timeline

import (
	"context"
	"fmt"
	"maps"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/report/figures"
	"github.com/seckill/reconciler/reservation"
)

// A costly count of orders is reused, even if it failed, so that open pages do not keep scanning the shop's table.
const (
	manyOrders = 5_000
	reusedFor  = 30 * time.Second
	keptFor    = 5 * time.Minute // for pages that cannot wait for the next count
	countLimit = time.Minute
)

type versionOrders = map[reservation.VersionID]figures.Orders

// Activity is a timeline, with what it knows of each version.
type Activity struct {
	Timeline

	Orders  map[reservation.VersionID]figures.Orders // nil if they could not be read. Other readers share it
	SoldOut map[reservation.VersionID]SoldOut        // the same for all versions that rolls have joined

	Absences []pgstore.Incident // the incidents in which its consumer group had no members
}

// Read makes the timeline of some buckets of one activity, in a fixed number of queries. It does not fail, so that the
// page or report around it stays readable.
func Read(ctx context.Context, store *pgstore.Store, scopes []pgstore.RegisteredScope) Activity {
	return read(ctx, store, scopes, func() (versionOrders, error) { return figures.ReadOrders(ctx, store, scopes) })
}

// read reads the orders last, since only they grow with every sale.
func read(ctx context.Context, store *pgstore.Store, scopes []pgstore.RegisteredScope, readOrders func() (versionOrders, error)) Activity {
	records, err := store.ActivityRecords(ctx, scopes)
	if err != nil {
		return Activity{Events: []Event{}, Unread: err.Error()}
	}
	orders, err := readOrders()
	a := Of(Facts{records, scopes, orders})
	if err != nil {
		a.Unread = err.Error()
	}
	return a
}

// Reader reads timelines for pages, which share their counts of orders. It is safe for concurrent use.
type Reader struct {
	patience time.Duration
	counting singleflight.Group

	mu   sync.Mutex
	kept map[string]orderCount
}

// orderCount is the outcome of counting an activity's orders.
type orderCount struct {
	orders  versionOrders
	err     error
	endedAt time.Time
}

// NewReader returns a reader for pages that wait as long as patience.
func NewReader(patience time.Duration) *Reader {
	return &Reader{patience: patience, kept: map[string]orderCount{}}
}

// Read is like the function [Read], but its orders may have been counted earlier. If ctx ends first, the count goes on
// for later pages.
func (r *Reader) Read(ctx context.Context, store *pgstore.Store, redis *redisstore.Store, scopes []pgstore.RegisteredScope) Activity {
	return read(ctx, store, scopes, func() (versionOrders, error) { return r.Orders(ctx, store, redis, scopes) })
}

// Orders is the count of [Reader.Read] alone. Other readers share the result.
func (r *Reader) Orders(ctx context.Context, store *pgstore.Store, redis *redisstore.Store, scopes []pgstore.RegisteredScope) (map[reservation.VersionID]figures.Orders, error) {
	key := fmt.Sprint(scopes[0].Scope, scopes[len(scopes)-1].Scope, len(scopes))
	return r.share(ctx, key, func(ctx context.Context) (versionOrders, bool, error) { return r.count(ctx, store, redis, scopes) })
}

// count reports whether the count was costly. Such a count notes what Redis held at its start, so that a page that
// reuses it can tell later sales from the units of cancelled orders.
func (r *Reader) count(
	ctx context.Context, store *pgstore.Store, redis *redisstore.Store, scopes []pgstore.RegisteredScope,
) (orders versionOrders, costly bool, err error) {
	snapshots := redis.SnapshotsWithin(ctx, pgstore.ScopesOf(scopes), r.patience/3) // the orders are shown even while Redis is down
	began := time.Now()
	orders, err = figures.ReadOrders(ctx, store, scopes)
	if costly = r.isCostly(orders, time.Since(began)); costly && err == nil {
		figures.NoteHolding(orders, scopes, snapshots)
	}
	return orders, costly, err
}

func (r *Reader) isCostly(orders versionOrders, took time.Duration) bool {
	var total int64
	for _, o := range orders {
		total += o.Active + o.Cancelled
	}
	return total >= manyOrders || took > r.patience/2
}

// share runs one count for each key at a time. If ctx ends first, it returns the previous count, if one is kept.
func (r *Reader) share(ctx context.Context, key string, count func(context.Context) (versionOrders, bool, error)) (versionOrders, error) {
	counted := r.counting.DoChan(key, func() (any, error) {
		if last, kept := r.last(key); kept && time.Since(last.endedAt) < reusedFor {
			return last.orders, last.err
		}
		detached, cancel := context.WithTimeout(context.WithoutCancel(ctx), max(countLimit, r.patience))
		defer cancel()
		orders, costly, err := count(detached)
		r.mu.Lock()
		defer r.mu.Unlock()
		if costly {
			r.kept[key] = orderCount{orders, err, time.Now()}
		} else {
			delete(r.kept, key)
		}
		return orders, err
	})
	select {
	case result := <-counted:
		orders, _ := result.Val.(versionOrders)
		return orders, result.Err
	case <-ctx.Done():
		if last, kept := r.last(key); kept {
			return last.orders, last.err
		}
		return nil, fmt.Errorf("the orders are still being counted: %w", context.Cause(ctx))
	}
}

func (r *Reader) last(key string) (orderCount, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	maps.DeleteFunc(r.kept, func(_ string, c orderCount) bool { return time.Since(c.endedAt) > keptFor })
	last, kept := r.kept[key]
	return last, kept
}
