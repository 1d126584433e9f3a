package daemon

import (
	"context"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/runs"
	"github.com/seckill/reconciler/reservation"
	"github.com/seckill/reconciler/transfer"
)

// transfers are the workers that move units between buckets.
type transfers struct {
	worker     *transfer.Worker
	rebalancer *transfer.Rebalancer
}

func (d *Daemon) newTransfers() transfers {
	drift := runs.Counter(d.Redis, d.Postgres)
	parts := runs.NewTransfers(d.Redis, d.Postgres, drift, actor)
	parts.Worker.Observe, parts.Worker.Stocks = d.Stores.Mode.Observes, d.Monitor.LogChanges(d.Redis)
	r := d.cfg.Rebalance
	return transfers{parts.Worker, &transfer.Rebalancer{
		Planner: parts.Planner, Demand: d.Redis, Actor: actor, Observe: d.Stores.Mode.Observes,
		Limits: transfer.Limits{Keep: r.Keep, Share: r.SharePercent, MinUnits: r.MinUnits, MaxUnits: r.MaxUnits, CoolDown: r.CoolDown},
	}}
}

// transferPass does nothing if another PostgreSQL decides, since this one's journal may be stale.
func (d *Daemon) transferPass(ctx context.Context) (*pass.Tally, error) {
	if err := d.decidesTransfers(ctx); err != nil {
		return pass.NewTally(), err
	}
	return d.transfers.worker.Pass(ctx)
}

// decidesTransfers reads the notes of the versions that have transfers.
func (d *Daemon) decidesTransfers(ctx context.Context) error {
	versions, err := d.transfers.worker.Journal.Versions(ctx, transfer.Filter{Journalled: true})
	if err != nil {
		return err
	}
	var scopes []reservation.Scope
	for _, v := range versions {
		for _, b := range v.Buckets {
			scopes = append(scopes, v.Key.Scope(b.ID))
		}
	}
	standing, err := d.Postgres.Standing(ctx, d.Redis, scopes)
	if err != nil {
		return err
	}
	return standing.Err()
}
