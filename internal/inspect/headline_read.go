package inspect

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/authority"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/stores/mode"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// Sources are where a headline is read from.
type Sources struct {
	Postgres *pgstore.Store // nil if it is known to be away
	Redis    *redisstore.Store
	Scopes   []pgstore.RegisteredScope // the live ones, in the registry's order
	Mode     mode.State

	Snapshots   []redisstore.Snapshot // of Scopes
	RocketMQErr error                 // why it does not answer, if the caller has asked
}

// facts are everything that a headline rests on. They are read once, and `status` shows the same reading.
type facts struct {
	Scopes      []pgstore.RegisteredScope
	Snapshots   []redisstore.Snapshot // of Scopes
	Mode        mode.State
	RocketMQErr error
	now         time.Time

	redisAway bool
	refused   map[reservation.Scope]string // Redis's error code for writes
	current   map[string]int64             // the version that gateways use, by activity

	postgresAway bool
	tasks        []pgstore.Task // the unresolved ones
	jobs         []pgstore.Job
	lease        pgstore.LeaseHolder
	seen         pgstore.Observations
	fenceErr     error              // why the order fence holds releases back
	authorityErr error              // why this PostgreSQL may not be the one that decides
	compared     pgstore.RunSummary // the newest comparison of everything
	findings     map[string]int     // of that comparison, by check

	unregistered []reservation.VersionID // our sales that neither the registry nor a task knows
	unsearched   bool                    // the search for those has failed
	neverFenced  []reservation.Scope     // those that await their first fencing
}

// ReadHeadline reads the headline. It does not fail: a service that is away is part of the answer.
func ReadHeadline(ctx context.Context, from Sources) Headline {
	f := &facts{Scopes: from.Scopes, Snapshots: from.Snapshots, Mode: from.Mode, RocketMQErr: from.RocketMQErr, now: time.Now(), postgresAway: true}
	// Side by side, so that a service that hangs leaves the other its time.
	var reading sync.WaitGroup
	reading.Go(func() { f.readRedis(ctx, from.Redis) })
	if from.Postgres != nil {
		_ = f.readPostgres(ctx, from.Postgres) // the facts say whether it answered
	}
	reading.Wait()
	if !f.postgresAway {
		f.readAuthority(ctx, from.Postgres, from.Redis)
	}
	return f.headline()
}

func (f *facts) readRedis(ctx context.Context, redis *redisstore.Store) {
	if redis == nil {
		f.Snapshots = slices.Repeat([]redisstore.Snapshot{{Err: redisstore.ErrUnreachable}}, len(f.Scopes))
		f.redisAway = true
		return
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
	f.refused = redis.RefusedWrites(ctx, running)
	f.current = redis.KnownCurrentVersions(ctx, slices.Compact(activities))
}

// readPostgres fails if the daemon's own records cannot be read. Any other failure only makes PostgreSQL count as away.
func (f *facts) readPostgres(ctx context.Context, store *pgstore.Store) (err error) {
	if f.tasks, err = store.Tasks(ctx, pgstore.TaskFilter{States: pgstore.Unresolved}); err != nil {
		return err
	}
	if f.jobs, err = store.Jobs(ctx); err != nil {
		return err
	}
	if f.lease, err = store.LeaseHolder(ctx, pgstore.LeaseDaemon); err != nil {
		return err
	}
	if f.seen, err = store.Observations(ctx); err != nil {
		return err
	}
	f.fenceErr = store.FenceReady(ctx)
	f.postgresAway = f.fenceErr != nil && !f.fenceNotReady() || f.readLastComparison(ctx, store) != nil
	return nil
}

func (f *facts) fenceNotReady() bool {
	_, is := errors.AsType[*authority.FenceNotReadyError](f.fenceErr)
	return is
}

func (f *facts) readLastComparison(ctx context.Context, store *pgstore.Store) error {
	runs, err := store.LastRuns(ctx)
	if err != nil || len(runs) == 0 {
		return err
	}
	f.compared = slices.MaxFunc(runs, func(a, b pgstore.RunSummary) int { return a.FinishedAt.Compare(b.FinishedAt) })
	if f.compared.Verdict != reconcile.VerdictConsistent {
		f.findings, err = store.FindingCounts(ctx, f.compared.ID)
	}
	return err
}

// readAuthority does not wait again for the scopes whose nodes did not answer.
func (f *facts) readAuthority(ctx context.Context, postgres *pgstore.Store, redis *redisstore.Store) {
	notes, err := postgres.ReadNotes(ctx, redis, stores.Answering(pgstore.ScopesOf(f.Scopes), f.Snapshots))
	f.authorityErr = cmp.Or(err, notes.Err())
	for i, note := range notes.Readings {
		if note.NeverFenced() {
			f.neverFenced = append(f.neverFenced, notes.Scopes[i])
		}
	}
}

func (f *facts) otherServer() bool { return errors.Is(f.authorityErr, authority.ErrOtherServer) }
