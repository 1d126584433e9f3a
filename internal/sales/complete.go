package sales

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgauthority"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// A rebuild creates incomplete buckets, whose meta lacks ends_at_ms. reserve.lua answers SYSTEM_BUSY for those, whereas
// it would store a paused bucket's refusal permanently. Releases up to 0.6.0 ignore such a bucket's times, but would
// copy a missing starts_at_ms into the registry.

// Complete lets rebuilt buckets answer buyers, unless only their rebuild keeps them paused. A [*StateError] asks the
// shop to restore current_version first.
func (m *Manager) Complete(ctx context.Context, scopes []reservation.Scope) error {
	named := setOf(scopes)
	buckets, err := m.registered(ctx, versionIDs(scopes)...)
	if err != nil {
		return err
	}
	_, err = m.complete(ctx, slices.DeleteFunc(buckets, func(b pgstore.RegisteredScope) bool { return !named[b.Scope] }))
	return err
}

// CompleteAll is [Manager.Complete] for the daemon. The shop's own tool and older commands write only a bucket's state.
func (m *Manager) CompleteAll(ctx context.Context) (completed int, err error) {
	buckets, err := m.Postgres.Registry.OncePausedByRebuild(ctx)
	if err != nil {
		return 0, err
	}
	return m.complete(ctx, slices.DeleteFunc(buckets, func(b pgstore.RegisteredScope) bool { return b.Hold != nil }))
}

func (m *Manager) complete(ctx context.Context, buckets []pgstore.RegisteredScope) (completed int, _ error) {
	due, unread := m.dueBuckets(ctx, buckets)
	if len(due) == 0 {
		return 0, unread
	}
	if err := pgauthority.New(m.Postgres, m.Redis).MayChange(ctx); err != nil {
		return 0, err
	}
	errs := []error{unread}
	restored := map[string]error{} // by activity
	due = slices.DeleteFunc(due, func(b pgstore.RegisteredScope) bool {
		id := b.Scope.ActivityID
		if _, tried := restored[id]; b.Imported && !tried {
			restored[id] = m.restoreCurrent(ctx, id)
			errs = append(errs, restored[id])
		}
		return b.Imported && b.State != reservation.ScopeClosed && restored[id] != nil
	})
	for portion := range slices.Chunk(due, portionBuckets) {
		n, err := m.writeEnds(ctx, pgstore.ScopesOf(portion))
		completed, errs = completed+n, append(errs, err)
	}
	return completed, errors.Join(errs...)
}

// dueBuckets also returns the first failure: an unreadable bucket does not hold up the others.
func (m *Manager) dueBuckets(ctx context.Context, buckets []pgstore.RegisteredScope) (due []pgstore.RegisteredScope, unread error) {
	var incomplete []stores.LiveBucket
	var registered []pgstore.RegisteredScope
	for i, snapshot := range m.Redis.Snapshots(ctx, pgstore.ScopesOf(buckets)) {
		if snapshot.Unreachable() && unread == nil {
			unread = snapshot.Err
		}
		if snapshot.Incomplete {
			incomplete, registered = append(incomplete, stores.LiveBucket{RegisteredScope: buckets[i], Redis: snapshot}), append(registered, buckets[i])
		}
	}
	pauses, err := m.Postgres.Registry.Pauses(ctx, registered)
	if err != nil {
		return nil, err
	}
	for _, b := range incomplete {
		if dueForCompletion(b, pauses[b.Scope]) {
			due = append(due, b.RegisteredScope)
		}
	}
	return due, unread
}

// dueForCompletion reports whether the answers of an incomplete bucket would be true: its orders are restored, and its
// state is somebody's decision and not a leftover of the rebuild.
func dueForCompletion(b stores.LiveBucket, pauses pgstore.Pauses) bool {
	switch {
	case b.Rebuilding:
		return false
	case b.Redis.State == lua.StateActive:
		return b.State == reservation.ScopeActive || b.Imported && b.State != reservation.ScopeClosed
	case b.Redis.State != lua.StatePaused:
		return true
	case pauses.OnlyRebuild():
		return b.Ended() // its buyers hear that, and not of the pause
	default:
		return b.State != reservation.ScopeActive && !pauses.LeftByRebuild()
	}
}

func (m *Manager) writeEnds(ctx context.Context, scopes []reservation.Scope) (completed int, _ error) {
	batch := m.Redis.Writer().Batch()
	results := make([]*lua.Result[bool], len(scopes))
	for i, scope := range scopes {
		results[i] = batch.Complete(scope)
	}
	err := batch.Run(ctx)
	for _, result := range results {
		done, failure := result.Get()
		if done {
			completed++
		}
		if err == nil {
			err = failure
		}
	}
	return completed, err
}

// restoreCurrent raises current_version to the activity's newest opened version. The registry does not record that,
// because the shop's own tool may replace an imported version at any time.
func (m *Manager) restoreCurrent(ctx context.Context, activityID string) error {
	buckets, err := m.Postgres.Registry.RecentScopes(ctx, activityID, time.Now())
	if err != nil {
		return err
	}
	newest, running := newestOpened(buckets, time.Now())
	key := m.Redis.Keys().CurrentVersion(activityID)
	if running != nil {
		if _, known, err := m.Redis.CurrentVersion(ctx, activityID); err != nil || known {
			return err
		}
		return &StateError{running.Scope, fmt.Sprintf("answers SYSTEM_BUSY, because Redis has lost the key %s, and version %d is open too but has not started. "+
			"Set that key to the version that is on sale, then resume the sale", key, newest.Scope.Version)}
	}
	if newest == nil {
		return nil
	}
	if err := m.Redis.RaiseVersion(ctx, key, newest.Scope.Version, newest.EndsAt.Add(currentVersionKept)); err != nil {
		return fmt.Errorf("set the current version of activity %s: %w", activityID, err)
	}
	return nil
}

// newestOpened returns the bucket that ends last in the newest opened version. If that version is imported and has not
// started, only the shop knows whether it has replaced an older one that is still running: running is a bucket of that.
func newestOpened(buckets []pgstore.RegisteredScope, now time.Time) (newest, running *pgstore.RegisteredScope) {
	for i, b := range buckets {
		wasOpened := !b.CurrentSince.IsZero() || b.Imported && b.State != reservation.ScopePrepared
		if wasOpened && (newest == nil || b.Scope.Version > newest.Scope.Version || b.Scope.Version == newest.Scope.Version && b.EndsAt.After(newest.EndsAt)) {
			newest = &buckets[i]
		}
	}
	if newest == nil || !newest.CurrentSince.IsZero() {
		return newest, nil
	}
	return newest, runningBefore(newest.Scope.Version, buckets, now)
}

// runningBefore returns a running bucket of an older version, unless a bucket of this version has started.
func runningBefore(version int64, buckets []pgstore.RegisteredScope, now time.Time) (running *pgstore.RegisteredScope) {
	for i, b := range buckets {
		switch {
		case b.StartsAt.After(now):
		case b.Scope.Version == version:
			return nil
		case b.Scope.Version < version && opened(b) && b.EndsAt.After(now):
			running = &buckets[i]
		}
	}
	return running
}
