package reconcilerun

import (
	"context"
	"log/slog"

	"github.com/seckill/reconciler/internal/allocator"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// NewRunner returns a runner whose Reconciler is still to be set.
func NewRunner(postgres *pgstore.Store, c config.Config, holder string, log *slog.Logger) *Runner {
	return &Runner{Store: postgres, Locks: c.Postgres, Holder: holder, Log: log, Archive: Archive(c.Reconcile.ReportDir, c.Language, c.Zone())}
}

// Reconciler compares over the given connections. It cannot repair.
func Reconciler(redis *redisstore.Store, postgres *pgstore.Store) *reconcile.Reconciler {
	guard := stores.RepairGuard{Store: postgres, Witness: redis}
	return &reconcile.Reconciler{
		Registry: stores.RetainedRegistry{Postgres: postgres, Redis: redis},
		Stocks:   redis, Orders: postgres, Members: redis, Claims: postgres,
		Authority: guard, Guard: guard, Trail: postgres, Nodes: redis, Server: postgres,
		Transfers: &transfer.Reader{Journal: postgres, Stocks: redis},
	}
}

// Repairer is a [Reconciler] that can repair. Every unit that it frees or moves goes through the keeper.
func Repairer(redis *redisstore.Store, postgres *pgstore.Store, mender reconcile.Mender, keeper *allocator.Keeper) *reconcile.Reconciler {
	reconciler := Reconciler(redis, postgres)
	reconciler.Mender = fullMender{mender, reapplier{redis, postgres}, keeper}
	reconciler.Mover = keeper.Filler()
	return reconciler
}

// Options returns the configured options of a reconciliation without repairs.
func Options(c config.Config, in reconcile.Filter, deep bool) reconcile.Options {
	return reconcile.Options{
		Filter: in, Deep: deep, Settle: c.Reconcile.Settle, Batch: c.Reconcile.Batch, Rate: c.Reconcile.Rate,
		StuckAfter: c.Transfer.StuckAfter, Returns: c.Returns.Enabled, InProgress: InProgress(c.Policy()), AwaitLatePayments: c.Returns.Enabled,
	}
}

// RepairOptions returns the configured options for up to limit repairs; 0 means no limit.
func RepairOptions(c config.Config, keeper *allocator.Keeper, actor string, limit int, approve func(planned int) bool) *reconcile.RepairOptions {
	o := &reconcile.RepairOptions{
		Actor: actor, Max: limit, Approve: approve, Policy: c.Policy(),
		FillDeficit: c.Transfer.FillDeficit == config.FillAuto, OnlyEditsFollowed: c.Stock.Follow != config.FollowDown,
	}
	if c.Stock.Follow == config.FollowDown || c.Returns.Enabled {
		o.Follower = keeper
	}
	return o
}

// fullMender also reapplies lost changes, and hands freed units to the keeper.
type fullMender struct {
	reconcile.Mender
	reapplier
	keeper *allocator.Keeper
}

var _ worker.Reapplier = fullMender{}

// Apply is part of [reconcile.Mender].
func (m fullMender) Apply(ctx context.Context, chains [][]reservation.Effect) [][]reservation.Applied {
	return m.keeper.Apply(ctx, chains)
}
