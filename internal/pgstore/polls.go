package pgstore

import (
	"context"
	"time"
)

// ScopesRevision changes whenever a scope whose retention ends after the given time is added, changed or
// removed. It is far cheaper than reading them.
func (s *Store) ScopesRevision(ctx context.Context, retainedAfter time.Time) (revision string, err error) {
	// Every new version of a row has the id of the transaction that wrote it.
	err = s.pool.QueryRow(ctx, `
		SELECT concat_ws('/', count(*), sum(hashtextextended(xmin::text, 0)), max(updated_at))
		FROM seckill.scope WHERE retention_until > $1`, retainedAfter).Scan(&revision)
	return revision, failed("list the registered scopes", err)
}

// JobPaused reports whether a person has paused the job.
func (s *Store) JobPaused(ctx context.Context, name string) (paused bool, err error) {
	err = s.pool.QueryRow(ctx, `SELECT EXISTS (SELECT FROM seckill.job WHERE name = $1 AND paused)`, name).Scan(&paused)
	return paused, failed("read whether the job is paused", err)
}
