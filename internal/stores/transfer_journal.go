package stores

import (
	"context"

	"github.com/seckill/reconciler/internal/authority"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// CheckedJournal is the journal of transfers. It cannot be read if another PostgreSQL decides the
// versions in it, since it may then be stale.
type CheckedJournal struct {
	*pgstore.Store
	Redis *redisstore.Store
}

// Versions is part of [transfer.Journal].
func (j CheckedJournal) Versions(ctx context.Context, f transfer.Filter) ([]transfer.Version, error) {
	versions, err := j.Store.Versions(ctx, f)
	if err != nil {
		return nil, err
	}
	var scopes []reservation.Scope
	for _, v := range versions {
		for _, b := range v.Buckets {
			scopes = append(scopes, v.Key.Scope(b.ID))
		}
	}
	if err := authority.New(j.Store, j.Redis).MayChangeIn(ctx, scopes); err != nil {
		return nil, err
	}
	return versions, nil
}
