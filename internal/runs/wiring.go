package runs

import (
	"context"

	"github.com/seckill/reconciler/internal/offer"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// Reconciler compares and repairs over the given connections.
func Reconciler(redis *redisstore.Store, postgres *pgstore.Store) *reconcile.Reconciler {
	guard := stores.RepairGuard{Store: postgres, Witness: redis}
	keeper := offer.New(redis, postgres, "reconciler")
	return &reconcile.Reconciler{
		Registry: stores.RetainedRegistry{Postgres: postgres, Redis: redis},
		Stocks:   redis, Orders: postgres, Members: redis, Claims: postgres, Mender: HandingOver(redisstore.Mender{Mendable: redis}, keeper),
		Authority: guard, Guard: guard, Trail: postgres, Nodes: redis, Server: postgres,
		Transfers: &transfer.Reader{Journal: postgres, Stocks: redis},
		Mover:     keeper.Filler(),
	}
}

// HandingOver returns a mender whose releases go through the keeper.
func HandingOver(mender reconcile.Mender, keeper *offer.Keeper) reconcile.Mender {
	return handingOver{mender, keeper}
}

type handingOver struct {
	reconcile.Mender
	keeper *offer.Keeper
}

// Apply is part of [reconcile.Mender].
func (m handingOver) Apply(ctx context.Context, chains [][]reservation.Effect) [][]reservation.Applied {
	return m.keeper.Apply(ctx, chains)
}
