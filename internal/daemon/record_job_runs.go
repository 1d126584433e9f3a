package daemon

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/schedule"
	"github.com/seckill/reconciler/internal/stores/pgstore"
)

// journal writes job runs to PostgreSQL in the background. It drops runs rather than delay a job.
type journal struct {
	store *pgstore.Store
	log   *slog.Logger
	runs  chan schedule.Run

	mu      sync.Mutex
	written map[string]time.Time // when a job's run was last passed on
}

// quietInterval is how often runs that did nothing are noted.
const quietInterval = 10 * time.Second

func newJournal(store *pgstore.Store, log *slog.Logger) *journal {
	return &journal{store: store, log: log, runs: make(chan schedule.Run, 64), written: map[string]time.Time{}}
}

// JobStarted is part of [schedule.Recorder].
func (j *journal) JobStarted(schedule.Run) {}

// JobSkipped is part of [schedule.Recorder].
func (j *journal) JobSkipped(string, error) {}

// JobFinished is part of [schedule.Recorder].
func (j *journal) JobFinished(run schedule.Run) {
	j.mu.Lock()
	quiet := !run.Manual && run.Err == nil && !run.Changed && run.Finished.Sub(j.written[run.Job]) < quietInterval
	if !quiet {
		j.written[run.Job] = run.Finished
	}
	j.mu.Unlock()
	if quiet {
		return
	}
	select {
	case j.runs <- run:
	default:
	}
}

// write stores runs until ctx ends. The remaining ones share one time limit, since PostgreSQL may hang.
func (j *journal) write(ctx context.Context) {
	unending := context.WithoutCancel(ctx)
	for ctx.Err() == nil {
		select {
		case run := <-j.runs:
			j.writeOne(unending, run)
		case <-ctx.Done():
		}
	}
	rest, cancel := context.WithTimeout(unending, journalLimit)
	defer cancel()
	for rest.Err() == nil {
		select {
		case run := <-j.runs:
			j.writeOne(rest, run)
		default:
			return
		}
	}
}

const journalLimit = 2 * time.Second

func (j *journal) writeOne(ctx context.Context, run schedule.Run) {
	ctx, cancel := context.WithTimeout(ctx, journalLimit)
	defer cancel()
	note := pgstore.JobRun{Name: run.Job, StartedAt: run.Started, FinishedAt: run.Finished, Result: run.Items}
	if run.Err != nil {
		note.Error = run.Err.Error()
	}
	if err := j.store.RecordJob(ctx, note); err != nil {
		j.log.Debug("cannot record a job's run", "job", run.Job, "error", err)
	}
}

// recorders forwards to several recorders.
type recorders []schedule.Recorder

// JobStarted is part of [schedule.Recorder].
func (r recorders) JobStarted(run schedule.Run) {
	for _, one := range r {
		one.JobStarted(run)
	}
}

// JobFinished is part of [schedule.Recorder].
func (r recorders) JobFinished(run schedule.Run) {
	for _, one := range r {
		one.JobFinished(run)
	}
}

// JobSkipped is part of [schedule.Recorder].
func (r recorders) JobSkipped(job string, reason error) {
	for _, one := range r {
		one.JobSkipped(job, reason)
	}
}
