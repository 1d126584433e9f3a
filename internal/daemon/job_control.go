package daemon

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/seckill/reconciler/internal/schedule"
	"github.com/seckill/reconciler/internal/stores/pgstore"
)

// jobGate lets a job run while the lease is valid and nobody has paused it.
type jobGate struct {
	store *pgstore.Store
	lease *pgstore.Lease
}

// Enter returns why the job may not run, or nil.
func (g *jobGate) Enter(ctx context.Context, job string, manual bool) error {
	// The lease may have passed on while this process was suspended.
	if !g.lease.Valid() {
		return fmt.Errorf("the lease is not valid: %w", schedule.ErrStopped)
	}
	if manual {
		return nil
	}
	control, err := g.store.JobControl(ctx)
	if slices.Contains(control.Paused, job) {
		return schedule.ErrPaused
	}
	return err
}

// takeRequests returns the jobs that were asked for. It reads first, since taking them is a write.
func (g *jobGate) takeRequests(ctx context.Context) ([]string, error) {
	control, err := g.store.JobControl(ctx)
	if err != nil || !control.Requested {
		return nil, err
	}
	return g.store.TakeRunRequests(ctx)
}

// runRequested runs the jobs that people asked for by `job run`.
func (d *Daemon) runRequested(ctx context.Context, s *schedule.Scheduler, gate *jobGate) {
	var runs sync.WaitGroup
	defer runs.Wait()
	for ; ctx.Err() == nil; pause(ctx, requestInterval) {
		names, err := gate.takeRequests(ctx)
		if err != nil {
			d.log.Debug("requests to run jobs cannot be read", "error", err)
			continue
		}
		for _, name := range names {
			runs.Go(func() {
				_, err := s.Run(ctx, name)
				for errors.Is(err, schedule.ErrAlreadyRunning) && ctx.Err() == nil { // that run began before the request, so it does not count
					pause(ctx, requestInterval)
					_, err = s.Run(ctx, name)
				}
				if err != nil {
					d.log.Warn("a job run by hand failed", "job", name, "error", err)
				}
			})
		}
	}
}
