package pgstore

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/semaphore"
)

// A RegistryCopy keeps the retained scopes in memory. Each read asks PostgreSQL for the registry's revision, so it is
// as current as a read of the tables. But it costs only what has changed. It is safe for concurrent use.
type RegistryCopy struct {
	pool       *Pool
	last       atomic.Pointer[CopiedScopes]
	refreshing *semaphore.Weighted
}

// NewCopy returns a copy that has read nothing yet.
func (s Registry) NewCopy() *RegistryCopy { return newRegistryCopy(s.pool) }

func newRegistryCopy(pool *Pool) *RegistryCopy {
	return &RegistryCopy{pool: pool, refreshing: semaphore.NewWeighted(1)}
}

// CopiedScopes are the scopes at one revision. Readers share them, so nobody may change them.
type CopiedScopes struct {
	Scopes     []RegisteredScope // by activity, SKU, version and bucket
	Generation int64             // grows with each refresh

	log           changeLog
	retainedAfter time.Time
	firstToGo     time.Time // the earliest retention; zero without scopes
}

// hasExactly reports whether these are the scopes of a revision whose retention ends after a time.
func (c *CopiedScopes) hasExactly(r revision, retainedAfter time.Time) bool {
	return c.reaches(retainedAfter) && c.log.revision == r && (len(c.Scopes) == 0 || c.firstToGo.After(retainedAfter))
}

func (c *CopiedScopes) reaches(retainedAfter time.Time) bool {
	return c != nil && !retainedAfter.Before(c.retainedAfter)
}

// RetainedAfter returns the scopes whose retention ends after the given time. An earlier time than before costs a full read.
func (c *RegistryCopy) RetainedAfter(ctx context.Context, t time.Time) (*CopiedScopes, error) {
	copied, _, err := c.read(ctx, func(time.Time) time.Time { return t })

	return copied, err
}

// live returns the scopes that the filter selects among the live ones.
func (c *RegistryCopy) live(ctx context.Context, f ScopeFilter) ([]RegisteredScope, error) {
	copied, now, err := c.liveAndRecent(ctx)
	if err != nil {
		return nil, err
	}

	var places []int

	for i := range copied {
		if r := &copied[i]; r.RetentionUntil.After(now) && f.selects(r) {
			places = append(places, i)
		}
	}

	selected := make([]RegisteredScope, len(places)) // growing it would copy megabytes
	for k, i := range places {
		selected[k] = copied[i]
	}

	return selected, nil
}

// SharedLiveScopes lists the live scopes, mostly without copying them. The caller must not change the result.
func (s Registry) SharedLiveScopes(ctx context.Context) ([]RegisteredScope, error) {
	scopes, now, err := s.inMemory.liveAndRecent(ctx)

	isOver := func(r RegisteredScope) bool { return !r.RetentionUntil.After(now) }
	if slices.ContainsFunc(scopes, isOver) {
		scopes = slices.DeleteFunc(slices.Clone(scopes), isOver)
	}

	return scopes, err
}

// liveAndRecent returns the live scopes with some that are just over, and the time that tells them apart. That is the
// earlier of PostgreSQL's clock and ours. The caller must not change the scopes.
func (c *RegistryCopy) liveAndRecent(ctx context.Context) (_ []RegisteredScope, now time.Time, _ error) {
	ourTime := time.Now()
	earlierClock := func(serverTime time.Time) time.Time {
		return slices.MinFunc([]time.Time{serverTime, ourTime}, time.Time.Compare)
	}

	// Callers side by side have slightly different times. Whole hours keep them from undoing each other's work.
	copied, serverTime, err := c.read(ctx, func(serverTime time.Time) time.Time { return earlierClock(serverTime).Truncate(time.Hour) })
	if err != nil {
		return nil, time.Time{}, err
	}

	return copied.Scopes, earlierClock(serverTime), nil
}

// read returns the scopes whose retention ends after a time that depends on PostgreSQL's clock, and that clock.
func (c *RegistryCopy) read(ctx context.Context, retainedAfter func(serverTime time.Time) time.Time) (*CopiedScopes, time.Time, error) {
	const action = "list the registered scopes"

	if c.last.Load() != nil {
		now, err := readRevision(ctx, c.pool)
		if err != nil {
			return nil, time.Time{}, failed(action, err)
		}

		if last := c.last.Load(); last.hasExactly(now.revision, retainedAfter(now.serverTime)) {
			return last, now.serverTime, nil
		}
	}

	if err := c.refreshing.Acquire(ctx, 1); err != nil {
		return nil, time.Time{}, failed(action, err)
	}
	defer c.refreshing.Release(1)

	var log changeLog
	var next *CopiedScopes

	// One transaction means one server. After a switch by name, the pool has connections to two for a while.
	err := pgx.BeginFunc(ctx, c.pool, func(tx pgx.Tx) (err error) {
		if log, err = readChangeLog(ctx, tx); err != nil { // first, so that it is never newer than the rows
			return err
		}

		next, err = c.last.Load().refreshed(ctx, tx, log, retainedAfter(log.serverTime))

		return err
	})
	if err != nil {
		return nil, time.Time{}, failed(action, err)
	}
	c.last.Store(next)

	return next, log.serverTime, nil
}

// refreshed reads only the SKUs that have changed, if the log can tell them. c may be nil.
func (c *CopiedScopes) refreshed(ctx context.Context, db querier, log changeLog, retainedAfter time.Time) (*CopiedScopes, error) {
	if c.hasExactly(log.revision, retainedAfter) {
		return c, nil
	}

	before := cmp.Or(c, &CopiedScopes{})
	next := &CopiedScopes{Generation: before.Generation + 1, log: log, retainedAfter: retainedAfter}

	var err error

	if changed, complete := log.changedSince(before.log); complete && c.reaches(retainedAfter) {
		next.Scopes, err = c.withChanges(ctx, db, changed, retainedAfter)
	} else {
		all := ScopeFilter{RetainedAfter: retainedAfter}
		next.Scopes, err = query(ctx, db, scanScope, all.sql(), all.args()...)
	}

	slices.SortFunc(next.Scopes, byName)

	if len(next.Scopes) > 0 {
		byRetention := func(a, b RegisteredScope) int { return a.RetentionUntil.Compare(b.RetentionUntil) }
		next.firstToGo = slices.MinFunc(next.Scopes, byRetention).RetentionUntil
	}

	return next, err
}

func (c *CopiedScopes) withChanges(ctx context.Context, db querier, changed map[skuID]bool, retainedAfter time.Time) ([]RegisteredScope, error) {
	var activities, skus []string
	for id := range changed {
		activities = append(activities, id.activity)
		skus = append(skus, id.sku)
	}

	//nolint:unqueryvet // the subquery names the columns
	read, err := query(ctx, db, scanScope, `
		SELECT r.* FROM unnest($1::text[], $2::text[]) AS changed (activity, sku) CROSS JOIN LATERAL (
			SELECT `+scopeColumns+` FROM `+scopesWithVersions+`
			WHERE (s.activity_id, s.sku_id) = (changed.activity, changed.sku) AND s.retention_until > $3 OFFSET 0) AS r`,
		activities, skus, retainedAfter)

	scopes := make([]RegisteredScope, 0, len(c.Scopes)+len(read))

	for _, r := range c.Scopes {
		if !changed[skuID{r.Scope.ActivityID, r.Scope.SKUID}] && r.RetentionUntil.After(retainedAfter) {
			scopes = append(scopes, r)
		}
	}

	return append(scopes, read...), err
}

func byName(a, b RegisteredScope) int {
	return cmp.Or(
		strings.Compare(a.Scope.ActivityID, b.Scope.ActivityID), strings.Compare(a.Scope.SKUID, b.Scope.SKUID),
		cmp.Compare(a.Scope.Version, b.Scope.Version), cmp.Compare(a.Scope.Bucket, b.Scope.Bucket))
}

// selects is the filter without [ScopeFilter].Live.
func (f ScopeFilter) selects(r *RegisteredScope) bool {
	inState := len(f.States) == 0 || slices.Contains(f.States, r.State)

	return inState && f.Matches(r.Scope) && r.RetentionUntil.After(f.RetainedAfter) && r.EndsAt.After(f.EndsAfter)
}
