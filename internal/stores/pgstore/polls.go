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

// JobControl is what people have asked of the jobs.
type JobControl struct {
	Paused    []string
	Requested bool // [Store.TakeRunRequests] has something to take
}

// JobControl reads the pauses and requests of all jobs.
func (s *Store) JobControl(ctx context.Context) (c JobControl, err error) {
	err = s.pool.QueryRow(ctx, `
		SELECT array_agg(name) FILTER (WHERE paused), count(run_requested_at) > 0 FROM seckill.job`).Scan(&c.Paused, &c.Requested)
	return c, failed("read whether the job is paused", err)
}
