package reconcilerun

import (
	"context"
	"time"

	"github.com/seckill/reconciler/internal/allocator"
	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/reselling"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// Manual is a reconciliation that an operator starts with `reconciler reconcile`.
type Manual struct {
	Redis    *redisstore.Store // guarded by the mode
	Postgres *pgstore.Store    // guarded by the mode
	Observe  worker.Observing
	Config   config.Config
	Actor    string

	Filter   reconcile.Filter
	Checks   []string
	Deep     bool
	Progress func(done, expected int64)

	Repair     bool
	MaxRepairs int
	Approve    func(planned int) bool

	// See [Request].
	Resume, NoStore bool
	Wait            time.Duration
}

// Run sets the runner's Reconciler, and runs it. Unlike the daemon's, an operator's repairs leave nothing to the
// other jobs, which may not be running.
func (m Manual) Run(ctx context.Context, runner *Runner) (Outcome, error) {
	keeper := allocator.New(m.Redis, m.Postgres, m.Config, m.Actor)
	runner.Reconciler = Repairer(m.Redis, m.Postgres, redisstore.Mender{Mendable: m.Redis}, keeper)
	o := Options(m.Config, m.Filter, m.Deep)
	o.Checks = m.Checks
	o.Progress = m.Progress
	if m.Repair {
		began := time.Now()
		o.InProgress = func(r reservation.Reservation) bool { return r.UpdatedAtMS > began.UnixMilli() }
		o.AwaitLatePayments = false
		o.Repair = RepairOptions(m.Config, keeper, m.Actor, m.MaxRepairs, m.Approve)
		o.Repair.Returner = &reselling.Reseller{
			Redis: m.Redis, Postgres: m.Postgres, Effects: m.Redis, Observe: m.Observe, Actor: m.Actor,
			Settings: func() config.Config { return m.Config },
		}
	}
	return runner.Run(ctx, Request{
		Options: o, Resume: m.Resume, Wait: m.Wait, LockRepairs: true, NoStore: m.NoStore,
		Tasks: m.Repair, Actor: m.Actor, EscalateAfter: m.Config.Fencer.EscalateAfter,
	})
}
