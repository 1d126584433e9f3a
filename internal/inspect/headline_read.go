package inspect

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/authority"
	"github.com/seckill/reconciler/internal/stores/mode"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// Sources are where a headline is read from.
type Sources struct {
	Postgres *pgstore.Store            // nil if it is known to be away
	Redis    *redisstore.Store         // nil if it is known to be away
	Scopes   []pgstore.RegisteredScope // the live ones, in the registry's order
	Mode     mode.State

	Snapshots   []redisstore.Snapshot // of Scopes, if the caller has read them already
	RocketMQErr error                 // why it does not answer, if the caller has asked
}

// facts are everything that a headline rests on.
type facts struct {
	Sources
	now time.Time

	redisAway bool
	refused   map[reservation.Scope]string // Redis's error code for writes
	current   map[string]int64             // the version that gateways use, by activity

	postgresAway  bool
	tasks         []pgstore.Task
	jobs          []pgstore.Job
	working       bool // a daemon holds the lease
	fenceNotReady bool
	otherServer   bool
	compared      pgstore.RunSummary // the newest comparison of everything
	findings      map[string]int     // of that comparison, by check
}

// ReadHeadline reads the headline. It does not fail: a service that is away is part of the answer.
func ReadHeadline(ctx context.Context, from Sources) Headline {
	f := &facts{Sources: from, now: time.Now()}
	// Side by side, so that a service that hangs leaves the other its time.
	var reading sync.WaitGroup
	reading.Go(func() { f.readRedis(ctx) })
	reading.Go(func() { f.postgresAway = f.Postgres == nil || f.readPostgres(ctx) != nil })
	reading.Wait()
	if !f.postgresAway && !f.redisAway {
		f.otherServer = errors.Is(authority.New(f.Postgres, f.Redis).MayChange(ctx), authority.ErrOtherServer)
	}
	return f.headline()
}

func (f *facts) readRedis(ctx context.Context) {
	if f.Redis == nil {
		f.Snapshots = slices.Repeat([]redisstore.Snapshot{{Err: redisstore.ErrUnreachable}}, len(f.Scopes))
		f.redisAway = true
		return
	}
	if f.Snapshots == nil {
		f.Snapshots = f.Redis.Snapshots(ctx, pgstore.ScopesOf(f.Scopes))
	}
	var activities []string
	var running []reservation.Scope
	for i, s := range f.Scopes {
		if f.Snapshots[i].Unreachable() {
			f.redisAway = true
		} else if !f.bucket(i).Ended() {
			activities, running = append(activities, s.Scope.ActivityID), append(running, s.Scope)
		}
	}
	f.refused = f.Redis.RefusedWrites(ctx, running)
	f.current = f.Redis.KnownCurrentVersions(ctx, slices.Compact(activities))
}

func (f *facts) readPostgres(ctx context.Context) (err error) {
	if f.tasks, err = f.Postgres.Tasks(ctx, pgstore.TaskFilter{States: pgstore.Unresolved}); err != nil {
		return err
	}
	if f.jobs, err = f.Postgres.Jobs(ctx); err != nil {
		return err
	}
	lease, err := f.Postgres.LeaseHolder(ctx, pgstore.LeaseDaemon)
	if err != nil {
		return err
	}
	f.working = lease.Held
	err = f.Postgres.FenceReady(ctx)
	if _, f.fenceNotReady = errors.AsType[*authority.FenceNotReadyError](err); err != nil && !f.fenceNotReady {
		return err
	}
	runs, err := f.Postgres.LastRuns(ctx)
	if err != nil || len(runs) == 0 {
		return err
	}
	f.compared = slices.MaxFunc(runs, func(a, b pgstore.RunSummary) int { return a.FinishedAt.Compare(b.FinishedAt) })
	if f.compared.Verdict != reconcile.VerdictConsistent {
		f.findings, err = f.Postgres.FindingCounts(ctx, f.compared.ID)
	}
	return err
}
