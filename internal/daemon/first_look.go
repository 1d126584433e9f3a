package daemon

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/schedule"
)

const (
	firstLookLimit = 40 * time.Second // no further page is read after it
	// firstLookRest bounds the pause after a long look, so that a lost message still becomes an order within a minute.
	firstLookRest = 15 * time.Second
)

// firstLookJob rests after a long look, which then takes about a tenth of the time.
func (d *Daemon) firstLookJob() schedule.Job {
	var restUntil time.Time
	scheduled := func(ctx context.Context) (schedule.Result, error) {
		began := time.Now()
		if began.Before(restUntil) {
			return schedule.Result{}, nil
		}
		counts, err := d.lookAtBuyers(ctx)
		if err == nil { // else the runs that rest would count as successes
			restUntil = time.Now().Add(min(9*time.Since(began), firstLookRest))
		}
		return counts, err
	}
	return schedule.Job{
		Name: JobFirstLook, Schedule: "@every " + pass.FirstLookEvery.String(), Limit: hardLimit(firstLookLimit),
		Quiet: pass.QuietCounts(), Run: scheduled, RunByHand: d.lookAtBuyers,
	}
}

func (d *Daemon) lookAtBuyers(ctx context.Context) (schedule.Result, error) {
	began := time.Now()
	seen, tally := d.firstLook.Pass(ctx)
	d.Monitor.Decided(tally)
	if err := d.Monitor.Looked(ctx, began, seen, d.policy()); err != nil {
		return tally.Counts(), errors.Join(tally.Err(), err)
	}
	return tally.Counts(), tally.Err()
}

// firstLookOnce is listed only if it has changed something. What it fails to do is done when the reservation expires.
func (d *Daemon) firstLookOnce(ctx context.Context) []JobVerdict {
	_, tally := d.firstLook.Pass(ctx)
	d.Monitor.Decided(tally)
	if tally.HasFailed() {
		d.log.Warn("the first look at reservations that have not expired failed", "error", tally.Err())
	}
	if len(tally.Done) == 0 {
		return nil
	}
	return []JobVerdict{{Job: JobFirstLook, Counts: tally.Counts(), Rows: tally.ByRow(), Decisions: tally.Sorted()}}
}

// paused counts a job as paused if that cannot be read.
func (d *Daemon) paused(ctx context.Context, job string) bool {
	control, err := d.Postgres.JobControl(ctx)
	return err != nil || slices.Contains(control.Paused, job)
}
