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

// TaskOrderAfterRelease asks a person about a released unit whose order exists
// all the same: its fence was lost with PostgreSQL's newest commits, and a late
// message was faster than the new one.
const TaskOrderAfterRelease = reservation.TaskOrderAfterRelease

// NotRefenced is the cause of the task [TaskReleaseStorm] of a scope whose
// released reservations could not be fenced again, since Redis has lost it or
// some of them, or what stands under its keys cannot be read. Its releases stay halted until a
// person resolves the task; those of all other scopes go on.
const NotRefenced = "not_refenced"

// Released finds the reservations of a scope that are RELEASED in Redis. What it
// could go through but for keys that cannot be read is a *[pass.UnreadableError].
type Released interface {
	EachReleased(ctx context.Context, scope reservation.Scope, do func(ctx context.Context, ids []string) error) error
}

// ReleaseAccounts is a [Released] that can also tell whether it found them all.
// Beside a *[pass.UnreadableError] the account holds what could be read.
type ReleaseAccounts interface {
	AccountForReleases(ctx context.Context, scope reservation.Scope, do func(ctx context.Context, ids []string) error) (reservation.ReleaseAccount, error)
}

// Registered compares the registry with what Redis sells.
type Registered interface {
	// Unregistered are the versions that Redis holds and the registry lacks, by
	// their bucket 0. With failures there may be more.
	Unregistered(ctx context.Context) (lacking []reservation.Scope, failures []error)
}

// Refencing sets fences again that a changed PostgreSQL may have lost. They are
// no releases and need no budget of max_release.
type Refencing interface {
	pass.Claims
	Refence(ctx context.Context, requests []reservation.FenceRequest) ([]reservation.FenceResult, error)
}

// ChangedPostgres is the halt that a changed PostgreSQL sets.
type ChangedPostgres interface {
	// ChangedTasks are the open tasks postgres_changed, each with when a change
	// was last reported to it.
	ChangedTasks(ctx context.Context) (map[int64]time.Time, error)
	// LiftChanged looks once more whether PostgreSQL has changed, and ends those of
	// the tasks that no change was reported to since: what they asked for is done.
	LiftChanged(ctx context.Context, tasks map[int64]time.Time, refenced int) error
}

// Refencer lifts the halt of a changed PostgreSQL (protocol §1). Claims may have
// been lost whose effects Redis already shows, so it fences every RELEASED
// reservation of the live versions again. Where an order was faster, a person
// is asked; then releases go on.
//
// A scope that a person holds is gone through like any other: a fence that was
// there before moves no stock and changes nothing in Redis. So is one that Redis
// has lost, held or given up or neither: whatever is left of it is fenced again,
// and its own releases stay halted ([NotRefenced]), since what is not there says
// nothing and may come back.
type Refencer struct {
	Observe    pass.Observing
	Claims     Refencing
	Changed    ChangedPostgres
	Released   Released
	Registered Registered
	Scopes     pass.Scopes
	Tasks      pass.Tasks

	// What passes before got done for the tasks that were open then: a pass that
	// ran out of time is gone on with, and another change begins anew.
	done     map[reservation.Scope]bool
	doneFor  map[int64]time.Time
	refenced int
}

// DoneRefenced counts reservations whose fence is in force again.
const DoneRefenced = "refenced"

// Pass does nothing unless a task postgres_changed is open. The tasks that were
// open at its start end only if every scope was gone through whole, and if no
// change came meanwhile: it could have taken the new fences back. One at a time.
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
	if pass.Finish(ctx, r.Tasks, tally) { // before anything goes on: these tasks halt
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

// FenceAgain goes through one scope, whether or not a halt asks for it. It uses
// Claims, Released and Tasks alone.
func (r *Refencer) FenceAgain(ctx context.Context, scope reservation.Scope) error {
	tally := pass.NewTally()
	tally.Failed(r.refenceOrHalt(ctx, scope, tally))
	pass.Finish(ctx, r.Tasks, tally)
	return tally.Err()
}

// refenceOrHalt halts a scope whose keys cannot be read, which is no failure.
func (r *Refencer) refenceOrHalt(ctx context.Context, scope reservation.Scope, tally *pass.Tally) error {
	err := r.refence(ctx, scope, tally)
	if unreadable, ok := errors.AsType[*pass.UnreadableError](err); ok {
		tally.Task(scope, TaskReleaseStorm, NotRefenced, unreadable.Key)
		return nil
	}
	return err
}

// scopes are all whose reservations may have been released, of those that the
// registry has. What it lacks, or may lack, keeps the halt and no scope from being
// fenced: PostgreSQL was restored to a moment before that version, and its
// released reservations are nobody's until `scope import` registers it.
func (r *Refencer) scopes(ctx context.Context, tally *pass.Tally) ([]reservation.Scope, error) {
	workable, err := r.Scopes.Workable(ctx)
	if err != nil {
		return nil, fmt.Errorf("list scopes: %w", err)
	}
	lacking, failures := r.Registered.Unregistered(ctx)
	for _, err := range failures {
		tally.Failed(fmt.Errorf("which versions are not registered: %w", err))
	}
	for _, scope := range lacking {
		tally.Task(scope, reservation.TaskUnregisteredScope, reservation.CauseOnSale, "")
		tally.Failed(fmt.Errorf("version %d of SKU %s is in Redis and not registered: releases stay halted until `reconciler scope import` has registered it",
			scope.Version, scope.SKUID))
	}
	for _, scope := range workable.Missing {
		tally.Task(scope, pass.TaskConfigMissing, reservation.CauseRedisLostIt, "")
	}
	lost := slices.Concat(workable.Missing, workable.GivenUp, workable.HeldMissing)
	for _, scope := range lost {
		tally.Task(scope, TaskReleaseStorm, NotRefenced, "")
	}
	// One that did not answer may be lost, and would then look as if it had released nothing.
	return slices.DeleteFunc(slices.Concat(workable.Scopes, workable.Held, lost), func(scope reservation.Scope) bool {
		err := workable.Unanswered[scope]
		if err != nil {
			tally.Failed(fmt.Errorf("whether Redis still has %s is not known: %w", scope, err))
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

// fenceVanished fences the reservations that may be the missing releases, and
// says how many are missing then. One that has an order is not fenced and
// explains nothing: whether it was released before, nobody can say.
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
	return outcomes, r.explain(ctx, scope, unknown, tally)
}

// explain asks a person about those that are not fenced because their order
// stands beside a claim that excludes it. Any other one is held by somebody's
// open transaction, and the halt stays for another pass.
func (r *Refencer) explain(ctx context.Context, scope reservation.Scope, unknown []string, tally *pass.Tally) error {
	orders := pass.ReadOrders(ctx, r.Claims, unknown, tally)
	for _, id := range unknown {
		p := orders.Of(reservation.Member{Scope: scope, ID: id})
		if p.State != reservation.OrderContradictory {
			return fmt.Errorf("whether %s of %s is fenced is not known yet", id, scope)
		}
		tally.Task(scope, p.Cause, p.Cause, id)
	}
	return nil
}
