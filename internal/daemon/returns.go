package daemon

import (
	"cmp"
	"context"
	"time"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/returns"
	"github.com/seckill/reconciler/internal/schedule"
)

// returnsLimit is the time for one pass, without its wait for the grace.
const returnsLimit = 2 * time.Minute

// returnsJob uses the connections of the comparisons, since it also counts orders.
func (d *Daemon) returnsJob() schedule.Job {
	r := &returns.Returner{
		Redis: d.comparing.Redis, Postgres: d.comparing.Postgres, Effects: d.LogChanges(d.comparing.Redis),
		Settings: d.Config, Observe: d.Stores.Mode.Observes, Actor: actor,
	}
	result := func(ctx context.Context, out returns.Outcome) (schedule.Result, error) {
		d.metrics.Returned(len(out.Returned), out.Count(), out.Err == nil)
		return schedule.Result{"returned": len(out.Returned), "waiting": out.Count()}, cmp.Or(out.Err, d.Monitor.Returned(ctx, out))
	}
	c := d.cfg.Returns
	return schedule.Job{
		Name: JobReturns, Schedule: "@every " + c.Every.String(), Limit: c.Grace + returnsLimit, Quiet: []string{"waiting"},
		Run:       func(ctx context.Context) (schedule.Result, error) { return result(ctx, r.Pass(ctx)) },
		RunByHand: func(ctx context.Context) (schedule.Result, error) { return result(ctx, r.Twice(ctx)) },
	}
}

func (d *Daemon) returnOnce(ctx context.Context) JobVerdict {
	job := d.returnsJob()
	ctx, cancel := context.WithTimeout(ctx, job.Limit)
	defer cancel()
	counts, err := job.RunByHand(ctx)
	verdict := JobVerdict{Job: job.Name, Counts: counts, Rows: map[string]int{}, Decisions: []pass.Counted{}}
	if err != nil {
		verdict.Error = err.Error()
	}
	return verdict
}
