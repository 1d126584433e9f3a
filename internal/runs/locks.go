package runs

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
)

// lock takes the deep and repair locks of each activity. A quick run without repairs needs none.
func (r *Runner) lock(ctx context.Context, q Request) (*pgstore.RunLocks, error) {
	repairs := q.Options.Repair != nil && q.LockRepairs
	if !q.Options.Deep && !repairs {
		return nil, nil
	}
	skus, err := r.Reconciler.Registry.SKUs(ctx, q.Options.Filter.ActivityID, q.Options.Filter.SKUID)
	if err != nil {
		return nil, err
	}
	names := map[string]bool{}
	for _, sku := range skus {
		if q.Options.Deep {
			names["deep:"+sku.ActivityID] = true
		}
		if repairs {
			names["repair:"+sku.ActivityID] = true
		}
	}
	return r.take(ctx, slices.Collect(maps.Keys(names)), q.Wait)
}

func (r *Runner) lockRepairs(ctx context.Context, activityID string) (func(), error) {
	locks, err := r.take(ctx, []string{"repair:" + activityID}, 0)
	if err != nil {
		return nil, err
	}
	return func() { _ = locks.Release() }, nil
}

func (r *Runner) take(ctx context.Context, names []string, wait time.Duration) (*pgstore.RunLocks, error) {
	return pgstore.LockRuns(ctx, pgstore.RunLockOptions{
		URL: r.Locks.CurrentURL(), Names: names, Holder: r.Holder, Wait: wait, ConnectTimeout: r.Locks.ConnectTimeout,
	})
}
