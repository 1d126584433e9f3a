package daemon

import (
	"context"
	"errors"
	"time"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/schedule"
	"github.com/seckill/reconciler/reservation"
)

// watchBacklog measures how much waits in the indexes of the scopes that are
// worked on, for the metrics: what lies in a held or lost one is no backlog. It also
// ends tasks of outages that are over, and lets the evidence forget messages that no
// live version can ask for.
func (d *Daemon) watchBacklog(ctx context.Context) (schedule.Result, error) {
	d.metrics.SetActing(!d.mode.Observes(ctx)) // first: with PostgreSQL away it is observe
	registered, err := d.Postgres.Scopes(ctx, pgstore.ScopeFilter{Live: true})
	if err != nil {
		return nil, err
	}
	names := pgstore.ScopesOf(registered)
	var oldestStart time.Time
	for _, r := range registered {
		if oldestStart.IsZero() || r.StartsAt.Before(oldestStart) {
			oldestStart = r.StartsAt
		}
	}
	var scopes []reservation.Scope
	for i, snapshot := range d.Redis.Snapshots(ctx, names) {
		if standingOf(registered[i], snapshot) == scopeWorkable {
			scopes = append(scopes, names[i])
		}
	}
	tally := pass.NewTally()
	var read []reservation.Scope
	var pending, pendingDue, due int64
	var pendingAge, dueAge time.Duration
	for _, b := range d.Redis.Backlogs(ctx, scopes) {
		if b.Err != nil {
			tally.Unread(b.Scope, b.Err, redisstore.Damaged(b.Err))
			continue
		}
		read = append(read, b.Scope)
		pending += b.Pending
		pendingDue += b.PendingDue
		due += b.ExpiryDue
		pendingAge, dueAge = max(pendingAge, b.PendingAge), max(dueAge, b.ExpiryAge)
	}
	if len(read) > 0 || len(scopes) == 0 {
		d.metrics.SetSendPending(pending, pendingAge)
		d.metrics.SetReservationExpired(due, dueAge)
		d.metrics.SetBacklog(JobScanner, int(pendingDue), pendingAge)
		d.metrics.SetBacklog(JobFencer, int(due), dueAge)
	} else {
		d.metrics.BacklogUnknown()
	}
	halted, err := d.haltedScopes(ctx, len(registered))
	tally.Failed(err)
	if err == nil {
		d.metrics.SetHalted(JobCompensator, halted)
	}
	tally.Failed(d.endOvercome(ctx, read))
	if !oldestStart.IsZero() {
		tally.Failed(d.Evidence.Forget(ctx, oldestStart.UnixMilli()))
	}
	return nil, tally.Err()
}

// haltedScopes is in how many scopes nothing is released now: those with a
// release storm, or all of them.
func (d *Daemon) haltedScopes(ctx context.Context, all int) (int, error) {
	halts, err := d.Postgres.Halts(ctx)
	if err != nil {
		return 0, err
	}
	storms := 0
	for _, task := range halts {
		if task.Kind == reservation.TaskPostgresChanged {
			return all, nil
		}
		storms++
	}
	err = d.Postgres.FenceReady(ctx)
	if _, missing := errors.AsType[*pgstore.FenceNotReadyError](err); missing {
		return all, nil
	}
	return storms, err
}
