package stores

import (
	"context"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// pastAfter is for how long a scope's own node is still asked whether its retention has ended. That covers nodes
// whose clocks differ, and keys that were kept a little longer than registered. Afterwards the sale is past, and is not
// read at all.
const pastAfter = 48 * time.Hour

// pastBefore is the time before which a retention must have ended for its sale to be past. A wrong clock must
// not hide a live sale, so the earlier of ours and a Redis node's counts.
func pastBefore(ctx context.Context, redis *redisstore.Store) time.Time {
	now := time.Now()
	if nowMS, err := redis.Now(ctx, reservation.Scope{}); err == nil && nowMS < now.UnixMilli() {
		now = time.UnixMilli(nowMS)
	}
	return now.Add(-pastAfter)
}

// RetainedRegistry is the registry without its past sales, which outnumber the live ones in any shop of some age.
type RetainedRegistry struct {
	Postgres *pgstore.Store
	Redis    *redisstore.Store
}

// SKUs is part of [reconcile.Registry].
func (r RetainedRegistry) SKUs(ctx context.Context, activityID, skuID string) ([]reconcile.SKU, error) {
	if activityID != "" && skuID != "" {
		return r.Postgres.SKUs(ctx, activityID, skuID)
	}
	return r.Postgres.RetainedSKUs(ctx, activityID, skuID, pastBefore(ctx, r.Redis))
}

// ImportedVersions lets a comparison tell the changes of the shop's own tool from a failover.
func (r RetainedRegistry) ImportedVersions(ctx context.Context, activityID, skuID string) ([]reservation.ImportedVersion, error) {
	return r.Postgres.ImportedVersions(ctx, activityID, skuID)
}
