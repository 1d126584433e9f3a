package fencer

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/authority"
	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/reservation"
)

// NotRefenced is the cause of a [reservation.TaskReleaseStorm] for a scope whose released reservations could not all
// be found. Its releases stay halted until a person resolves the task.
const NotRefenced = authority.NotRefenced

// Released finds a scope's RELEASED reservations.
type Released = authority.Released

// ReleaseAccounts is a [Released] that can tell whether it found them all.
type ReleaseAccounts = authority.ReleaseAccounts

// Registered compares the registry with what Redis sells.
type Registered interface {
	// Unregistered returns bucket 0 of each version that is in Redis but not in the registry.
	Unregistered(ctx context.Context) (lacking []reservation.Scope, failures []error)
}

// Refencing restores fences.
type Refencing = authority.Claims

// ChangedPostgres is the halt that a changed PostgreSQL sets.
type ChangedPostgres interface {
	// ChangedTasks returns the open postgres_changed tasks, each with the time of its last report.
	ChangedTasks(ctx context.Context) (map[int64]time.Time, error)
	// LiftChanged checks the identity again and resolves the tasks that were not reported again.
	LiftChanged(ctx context.Context, tasks map[int64]time.Time, refenced int) error
}

// Refencer lifts the halt after a failover or restore of PostgreSQL. Claims may be lost, so it fences
// every RELEASED reservation again. If an order got there first, it opens a task.
//
// Held scopes are included, since a fence changes nothing in Redis. Of a lost scope it fences what is
// left. That scope stays halted ([NotRefenced]), because its data may come back.
type Refencer struct {
	Observe    pass.Observing
	Claims     Refencing
	Changed    ChangedPostgres
	Released   Released
	Registered Registered
	Scopes     pass.Scopes
	Tasks      pass.Tasks

	// Progress so far. A pass that runs out of time is continued, unless PostgreSQL changes again.
	done     map[reservation.Scope]bool
	doneFor  map[int64]time.Time
	refenced int
}

// DoneRefenced counts reservations whose fence is in force again.
const DoneRefenced = authority.Done

// Pass does nothing unless a postgres_changed task is open. It resolves the task once all scopes are done
// and PostgreSQL has not changed again. Calls must not overlap.
func (r *Refencer) Pass(ctx context.Context) (*pass.Tally, error) {
	tally := pass.NewTally()
	tasks, err := r.Changed.ChangedTasks(ctx)
	if err != nil || len(tasks) == 0 || r.Observe.Now(ctx) {
		return tally, err
	}
	scopes, err := r.scopes(ctx, tally)
	if err != nil {
		return tally, err
	}
	if !maps.EqualFunc(tasks, r.doneFor, time.Time.Equal) {
		r.done, r.doneFor, r.refenced = map[reservation.Scope]bool{}, tasks, 0
	}
	var done []reservation.Scope
	for _, scope := range scopes {
		if r.done[scope] {
			continue
		}
		err := r.fences().Restore(ctx, scope, tally)
		tally.Failed(err)
		if err == nil {
			done = append(done, scope)
		}
	}
	r.refenced += tally.Done[DoneRefenced]
	if pass.Finish(ctx, r.Tasks, tally) { // a scope's own halt must exist before the general one ends
		for _, scope := range done {
			r.done[scope] = true
		}
	}
	if err := tally.Err(); err != nil {
		return tally, err
	}
	if err := r.Changed.LiftChanged(ctx, tasks, r.refenced); err != nil {
		return tally, fmt.Errorf("lift the halt of the changed PostgreSQL: %w", err)
	}
	return tally, nil
}

// FenceAgain restores the fences of one scope, halted or not. It needs only Claims, Released and Tasks.
//
// Deprecated: [Refencer.Pass] finds the scopes that need it.
func (r *Refencer) FenceAgain(ctx context.Context, scope reservation.Scope) error {
	return r.fences().RestoreAndReport(ctx, scope, r.Tasks)
}

func (r *Refencer) fences() authority.Fences {
	return authority.Fences{Claims: r.Claims, Released: r.Released}
}

// scopes lists the scopes to fence again. A restore may have lost versions from the registry. Then the
// halt stays until `scope import` registers them, and the other scopes are fenced meanwhile.
func (r *Refencer) scopes(ctx context.Context, tally *pass.Tally) ([]reservation.Scope, error) {
	workable, err := r.Scopes.Workable(ctx)
	if err != nil {
		return nil, fmt.Errorf("list scopes: %w", err)
	}
	lacking, failures := r.Registered.Unregistered(ctx)
	for _, err := range failures {
		tally.Failed(fmt.Errorf("look for unregistered versions: %w", err))
	}
	for _, scope := range lacking {
		tally.Task(scope, reservation.TaskUnregisteredScope, reservation.CauseOnSale, "")
		tally.Failed(fmt.Errorf("version %d of SKU %s is in Redis and not registered: releases stay halted until `reconciler scope import` has registered it",
			scope.Version, scope.SKUID))
	}
	for _, scope := range workable.Missing {
		tally.Task(scope, reservation.TaskConfigMissing, reservation.CauseRedisLostIt, "")
	}
	lost := slices.Concat(workable.Missing, workable.GivenUp, workable.HeldMissing)
	for _, scope := range lost {
		tally.Task(scope, reservation.TaskReleaseStorm, NotRefenced, "")
	}
	// A scope that did not answer may be lost. It would then seem to have released nothing.
	return slices.DeleteFunc(slices.Concat(workable.Scopes, workable.Held, lost), func(scope reservation.Scope) bool {
		err := workable.Unanswered[scope]
		if err != nil {
			tally.Failed(fmt.Errorf("cannot tell whether Redis still has %s: %w", scope, err))
		}
		return err != nil
	}), nil
}
