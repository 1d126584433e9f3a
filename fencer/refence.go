package fencer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/reservation"
)

// NotRefenced is the cause of a [TaskReleaseStorm] for a scope whose released reservations could not all
// be found. Its releases stay halted until a person resolves the task.
const NotRefenced = "not_refenced"

// Released finds a scope's RELEASED reservations. If it skips damaged keys, it returns a
// *[pass.UnreadableError].
type Released interface {
	EachReleased(ctx context.Context, scope reservation.Scope, do func(ctx context.Context, ids []string) error) error
}

// ReleaseAccounts is a [Released] that can tell whether it found them all. With a *[pass.UnreadableError],
// the account covers the readable keys.
type ReleaseAccounts interface {
	AccountForReleases(ctx context.Context, scope reservation.Scope, do func(ctx context.Context, ids []string) error) (reservation.ReleaseAccount, error)
}

// Registered compares the registry with what Redis sells.
type Registered interface {
	// Unregistered returns bucket 0 of each version that is in Redis but not in the registry.
	Unregistered(ctx context.Context) (lacking []reservation.Scope, failures []error)
}

// Refencing restores fences. They release nothing, so max_release does not apply.
type Refencing interface {
	pass.Claims
	Refence(ctx context.Context, requests []reservation.FenceRequest) ([]reservation.FenceResult, error)
}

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
const DoneRefenced = "refenced"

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
		err := r.refenceOrHalt(ctx, scope, tally)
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
func (r *Refencer) FenceAgain(ctx context.Context, scope reservation.Scope) error {
	tally := pass.NewTally()
	tally.Failed(r.refenceOrHalt(ctx, scope, tally))
	pass.Finish(ctx, r.Tasks, tally)
	return tally.Err()
}

// refenceOrHalt halts a scope with damaged keys instead of failing.
func (r *Refencer) refenceOrHalt(ctx context.Context, scope reservation.Scope, tally *pass.Tally) error {
	err := r.refence(ctx, scope, tally)
	if unreadable, ok := errors.AsType[*pass.UnreadableError](err); ok {
		tally.Task(scope, TaskReleaseStorm, NotRefenced, unreadable.Key)
		return nil
	}
	return err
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
		tally.Task(scope, TaskReleaseStorm, NotRefenced, "")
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

func (r *Refencer) refence(ctx context.Context, scope reservation.Scope, tally *pass.Tally) error {
	fenceReleased := func(ctx context.Context, ids []string) error {
		outcomes, err := r.fence(ctx, scope, ids, tally)
		for _, id := range ids {
			if outcomes[id] == reservation.OutcomeOrder {
				tally.Task(scope, TaskOrderAfterRelease, TaskPostgresChanged, id)
			}
		}
		return err
	}
	accounts, ok := r.Released.(ReleaseAccounts)
	if !ok {
		return r.Released.EachReleased(ctx, scope, fenceReleased)
	}
	account, readErr := accounts.AccountForReleases(ctx, scope, fenceReleased)
	if _, partly := errors.AsType[*pass.UnreadableError](readErr); readErr != nil && !partly {
		return readErr
	}
	missing, err := r.fenceVanished(ctx, scope, account, tally)
	if err != nil {
		return err
	}
	if missing > 0 && readErr == nil {
		tally.Task(scope, TaskReleaseStorm, NotRefenced, fmt.Sprintf("%d of %d released reservations were not found", missing, account.Total))
	}
	return readErr
}

// vanishedPage is how many vanished reservations are fenced in one call.
const vanishedPage = 500

// fenceVanished fences the reservations that may be the missing releases, and returns how many are still
// missing. One with an order does not count: nobody can tell whether it was released.
func (r *Refencer) fenceVanished(ctx context.Context, scope reservation.Scope, account reservation.ReleaseAccount, tally *pass.Tally) (int64, error) {
	missing := account.Missing()
	for page := range slices.Chunk(account.Vanished, vanishedPage) {
		ids := make([]string, len(page))
		for i, v := range page {
			ids[i] = v.ID
		}
		outcomes, err := r.fence(ctx, scope, ids, tally)
		if err != nil {
			return 0, err
		}
		for _, v := range page {
			if outcome, known := outcomes[v.ID]; known && outcome != reservation.OutcomeOrder && !v.Marked {
				missing--
			}
		}
	}
	return missing, nil
}

// fence fences one page again, and returns the claims in force as far as they are known.
func (r *Refencer) fence(ctx context.Context, scope reservation.Scope, ids []string, tally *pass.Tally) (map[string]reservation.Outcome, error) {
	requests := make([]reservation.FenceRequest, len(ids))
	for i, id := range ids {
		requests[i] = reservation.FenceRequest{ID: id, Scope: scope}
	}
	results, err := r.Claims.Refence(ctx, requests)
	if err != nil {
		return nil, fmt.Errorf("fence the released reservations of %s again: %w", scope, err)
	}
	outcomes := make(map[string]reservation.Outcome, len(results))
	var unknown []string
	for _, result := range results {
		tally.Seen++
		if !result.Known {
			unknown = append(unknown, result.ID)
			continue
		}
		outcomes[result.ID] = result.Outcome
		if result.Won {
			tally.Did(DoneRefenced, 1)
		}
	}
	return outcomes, r.reportUnfenced(ctx, scope, unknown, tally)
}

// reportUnfenced opens tasks for reservations whose order contradicts their claim. Any other unfenced one
// is locked by an open transaction, so the halt stays for another pass.
func (r *Refencer) reportUnfenced(ctx context.Context, scope reservation.Scope, unknown []string, tally *pass.Tally) error {
	orders := pass.ReadOrders(ctx, r.Claims, unknown, tally)
	for _, id := range unknown {
		p := orders.Of(reservation.Member{Scope: scope, ID: id})
		if p.State != reservation.OrderContradictory {
			return fmt.Errorf("cannot tell yet whether %s of %s is fenced", id, scope)
		}
		tally.Task(scope, p.Cause, p.Cause, id)
	}
	return nil
}
