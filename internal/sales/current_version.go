package sales

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/reservation"
)

// The current_version of an imported sale belongs to the shop's own tool, which may change it at any time or not use it
// at all. So the registry does not record it, and only the end of a rebuild writes it.

// NoteVersionsOnSale remembers the current_version of each activity with imported sales. That tells a lost key from one
// that the shop never wrote.
func (m *Manager) NoteVersionsOnSale(ctx context.Context) error {
	imported, err := m.postgres.Registry.LatelyImported(ctx, 0)
	if err != nil || len(imported) == 0 {
		return err
	}
	seen, err := m.postgres.Observations(ctx)
	if err != nil {
		return err
	}
	activities := make([]string, len(imported))
	for i, v := range imported {
		activities[i] = v.ActivityID
	}
	activities = slices.Compact(activities)
	onSale := m.redis.KnownCurrentVersions(ctx, activities)
	for _, id := range activities {
		_, known := onSale[id]
		if last, noted := seen.OnSale[id]; noted && !known {
			onSale[id] = last
		}
	}
	if maps.Equal(onSale, seen.OnSale) {
		return nil
	}
	return m.postgres.NoteVersionsOnSale(ctx, onSale)
}

// restoreCurrent raises current_version to the activity's newest opened version, if the key is missing or names an older
// version than the resumed one. A [*StateError] means that only the shop knows the value of the missing key.
func (m *Manager) restoreCurrent(ctx context.Context, activityID string, resumed int64) error {
	current, known, err := m.redis.CurrentVersion(ctx, activityID)
	if err != nil || known && current >= resumed {
		return err
	}
	buckets, err := m.postgres.Registry.RecentScopes(ctx, activityID, time.Now())
	if err != nil {
		return err
	}
	newest := newestOpened(buckets)
	if newest == nil {
		return nil
	}
	seen, err := m.postgres.Observations(ctx)
	if err != nil {
		return err
	}
	lastSeen, noted := seen.OnSale[activityID]
	if !noted {
		lastSeen = stores.NoVersion
	}
	key := m.redis.Keys().CurrentVersion(activityID)
	if rival, doubtful := rivalOf(*newest, buckets, lastSeen, time.Now()); doubtful {
		if known {
			return nil
		}
		return &StateError{newest.Scope, texts.Say("state.version_lost", "key", key, "rival", rival)}
	}
	if err := m.redis.RaiseVersion(ctx, key, newest.Scope.Version, newest.EndsAt.Add(currentVersionKept)); err != nil {
		return fmt.Errorf("set the current version of activity %s: %w", activityID, err)
	}
	return nil
}

// newestOpened returns the bucket that ends last in the newest opened version, or nil.
func newestOpened(buckets []pgstore.RegisteredScope) (newest *pgstore.RegisteredScope) {
	for i, b := range buckets {
		wasOpened := !b.CurrentSince.IsZero() || b.Imported && b.State != reservation.ScopePrepared
		if wasOpened && (newest == nil || b.Scope.Version > newest.Scope.Version || b.Scope.Version == newest.Scope.Version && b.EndsAt.After(newest.EndsAt)) {
			newest = &buckets[i]
		}
	}
	return newest
}

// rivalOf returns another version that may be on sale instead of the newest opened one. That is a later version which
// the daemon saw on sale, or a running earlier one if nothing shows that the newest has ever replaced it.
func rivalOf(newest pgstore.RegisteredScope, buckets []pgstore.RegisteredScope, lastSeen int64, now time.Time) (rival int64, found bool) {
	version := newest.Scope.Version
	if lastSeen > version {
		return lastSeen, true
	}
	if lastSeen == version || !newest.CurrentSince.IsZero() {
		return 0, false
	}
	for _, b := range buckets {
		switch {
		case b.StartsAt.After(now), !opened(b):
		case b.Scope.Version == version:
			return 0, false
		case b.Scope.Version < version && b.EndsAt.After(now):
			rival, found = max(rival, b.Scope.Version), true
		}
	}
	return rival, found
}
