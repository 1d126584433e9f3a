package pgstore

import (
	"context"
	"time"

	"github.com/jackc/pgx/v5"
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

// PausedJobs names the jobs that a person has paused.
func (s *Store) PausedJobs(ctx context.Context) ([]string, error) {
	return collect(ctx, s, "read whether the job is paused", pgx.RowTo[string], `SELECT name FROM seckill.job WHERE paused`)
}
