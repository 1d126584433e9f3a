package stores

import (
	"context"
	"errors"
	"time"

	"github.com/seckill/reconciler/compensator"
	"github.com/seckill/reconciler/internal/pgauthority"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/reservation"
)

// Claims is PostgreSQL as the gate and the refencer use it.
type Claims struct {
	Store  *pgstore.Store
	scopes *Scopes
}

// Records is part of [compensator.ClaimStore].
func (c Claims) Records(ctx context.Context, ids []string) (map[string]reservation.Record, error) {
	return c.Store.Records(ctx, ids)
}

// ReadyToRelease is part of [compensator.ClaimStore].
func (c Claims) ReadyToRelease(ctx context.Context, scopes []reservation.Scope) error {
	return notReady(c.scopes.guard.MayMoveStock(ctx, scopes))
}

// HaltOnly narrows the halt of a changed PostgreSQL: see [pgauthority.Guard].Waiting. Call it before any pass.
func (c Claims) HaltOnly(waiting func(map[int64]time.Time, []reservation.Scope) []reservation.Scope) {
	c.scopes.guard.Waiting = waiting
}

// Fence is part of [compensator.ClaimStore].
func (c Claims) Fence(ctx context.Context, reason string, requests []reservation.FenceRequest) ([]reservation.FenceResult, error) {
	results, err := c.Store.Fence(ctx, reason, requests)
	return results, notReady(err)
}

// RecordRejections is part of [compensator.ClaimStore].
func (c Claims) RecordRejections(ctx context.Context, ids []string, window time.Duration) error {
	return c.Store.RecordRejections(ctx, ids, window)
}

// Refence is part of [pgauthority.Claims].
func (c Claims) Refence(ctx context.Context, requests []reservation.FenceRequest) ([]reservation.FenceResult, error) {
	results, err := c.Store.Refence(ctx, requests)
	return results, notReady(err)
}

// ChangedTasks is part of [fencer.ChangedPostgres]. It checks the identity first, so that one pass both
// finds a change and repairs it. If nothing has changed, it gives new scopes their first fencing.
func (c Claims) ChangedTasks(ctx context.Context) (map[int64]time.Time, error) {
	if err := c.scopes.patrol(ctx); err != nil {
		return nil, err
	}
	tasks, err := c.openChanges(ctx)
	if err != nil {
		return nil, err
	}
	if len(tasks) == 0 {
		return nil, c.scopes.guard.FenceNewScopes(ctx)
	}
	// Every scope's note reports the change now. A later report would restart the work.
	if _, err := c.scopes.Workable(ctx); err != nil {
		return nil, err
	}
	return c.openChanges(ctx)
}

func (c Claims) openChanges(ctx context.Context) (map[int64]time.Time, error) {
	tasks, err := c.Store.Tasks.List(ctx, pgstore.TaskFilter{Kinds: []string{reservation.TaskPostgresChanged}, States: pgstore.Unresolved})
	reported := make(map[int64]time.Time, len(tasks))
	for _, task := range tasks {
		reported[task.ID] = task.LastSeenAt
	}
	return reported, err
}

// LiftChanged is part of [fencer.ChangedPostgres].
func (c Claims) LiftChanged(ctx context.Context, tasks map[int64]time.Time, refenced int) error {
	scopes, err := c.Store.LiveScopes(ctx)
	if err != nil {
		return err
	}
	if _, err := c.scopes.guard.FenceAndCheck(ctx, Answering(scopes, c.scopes.redis.Snapshots(ctx, scopes))); err != nil {
		return err
	}
	return c.Store.Tasks.LiftChanged(ctx, tasks, refenced)
}

// ReleaseUse is part of [compensator.ClaimStore].
func (c Claims) ReleaseUse(ctx context.Context, scopes []reservation.Scope, window time.Duration) (map[reservation.Scope]compensator.ReleaseUse, error) {
	// The halts are read first. If one were lifted after the count, its used budget would halt the scope again.
	halts, err := c.Store.Tasks.List(ctx, pgstore.TaskFilter{Kinds: []string{reservation.TaskReleaseStorm}, States: pgstore.Unresolved})
	if err != nil {
		return nil, err
	}

	var fenced map[reservation.Scope]int64
	if window > 0 {
		fenced, err = c.Store.DaemonFences(ctx, scopes, window)
	}
	if err != nil {
		return nil, err
	}

	halted, otherCause := map[string]bool{}, map[string]bool{}
	for _, task := range halts {
		halted[task.Scope] = true
		otherCause[task.Scope] = otherCause[task.Scope] || task.Cause != pgstore.CauseMaxRelease
	}
	use := make(map[reservation.Scope]compensator.ReleaseUse, len(scopes))
	for _, s := range scopes {
		use[s] = compensator.ReleaseUse{Fenced: fenced[s], Halted: halted[s.Tag()], ByLimit: halted[s.Tag()] && !otherCause[s.Tag()]}
	}
	return use, nil
}

// notReady turns the guard's halts into a [compensator.NotReadyError].
func notReady(err error) error {
	if _, ok := errors.AsType[*pgauthority.FenceNotReadyError](err); ok {
		return &compensator.NotReadyError{Kind: reservation.TaskFenceNotReady, Err: err}
	}
	if partly, ok := errors.AsType[*pgauthority.PartlyRefencedError](err); ok {
		return &compensator.NotReadyError{Kind: reservation.TaskPostgresChanged, Err: err, Only: partly.Waiting}
	}
	if errors.Is(err, pgauthority.ErrPostgresChanged) {
		return &compensator.NotReadyError{Kind: reservation.TaskPostgresChanged, Err: err}
	}
	return err
}
