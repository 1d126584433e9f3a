package pgstore

import (
	"context"
	"time"
)

// A revision identifies the committed state of the registry: of the tables scope and scope_allocation.
type revision struct {
	// basis changes with whatever the log of changes cannot show.
	basis string
	// tokens is the XOR of the log's tokens. A counter would reach an earlier value again after a restore or a failover.
	tokens int64
}

// basisSQL covers TRUNCATE, a restored table, another server, and a trigger that was off for a while. As long as a trigger
// does not fire for every change, the basis is a hash of all rows: each version of a row has the id of its transaction.
const basisSQL = `(
	SELECT concat_ws('/', extract(epoch FROM pg_postmaster_start_time()), pg_relation_filenode('seckill.scope'),
	                 pg_relation_filenode('seckill.scope_allocation'), string_agg(xmin::text, '/' ORDER BY oid),
	                 CASE WHEN count(*) FILTER (WHERE tgenabled = 'A') < 2 THEN (
	                     SELECT concat(count(*), '/', sum(hashtextextended(writer::text, 0)))
	                     FROM (SELECT xmin FROM seckill.scope UNION ALL SELECT xmin FROM seckill.scope_allocation) AS r (writer)) END)
	FROM pg_trigger WHERE tgrelid IN ('seckill.scope'::regclass, 'seckill.scope_allocation'::regclass) AND tgname = 'note_change')`

const revisionColumns = `statement_timestamp(), ` + basisSQL + `, coalesce(bit_xor(token), 0)`

// changeLog is the table registry_change at one revision.
type changeLog struct {
	revision
	serverTime time.Time

	// These have one element for each row. The row that stands for all older ones has empty ids.
	entries          []int64
	activities, skus []string
}

// readRevision reads a log without its rows.
func readRevision(ctx context.Context, db querier) (log changeLog, err error) {
	err = db.QueryRow(ctx, `SELECT `+revisionColumns+` FROM seckill.registry_change`).Scan(&log.serverTime, &log.basis, &log.tokens)

	return log, err
}

func readChangeLog(ctx context.Context, db querier) (log changeLog, err error) {
	err = db.QueryRow(ctx, `
		SELECT `+revisionColumns+`, array_agg(token), array_agg(coalesce(activity_id, '')), array_agg(coalesce(sku_id, ''))
		FROM seckill.registry_change`).Scan(&log.serverTime, &log.basis, &log.tokens, &log.entries, &log.activities, &log.skus)

	return log, err
}

type skuID struct{ activity, sku string }

// changedSince lists the SKUs that have changed since an earlier log. complete is false unless the new rows explain the
// whole difference between the revisions. They do not if rows were lost, or were folded before anybody had seen them.
func (l changeLog) changedSince(earlier changeLog) (changed map[skuID]bool, complete bool) {
	seen := make(map[int64]bool, len(earlier.entries))
	for _, token := range earlier.entries {
		seen[token] = true
	}

	changed = map[skuID]bool{}
	explained := earlier.revision

	for i, token := range l.entries {
		if !seen[token] && l.activities[i] != "" {
			changed[skuID{l.activities[i], l.skus[i]}] = true
			explained.tokens ^= token
		}
	}

	return changed, explained == l.revision
}

// FoldChanges replaces the log's rows of that age with a single one, which leaves the revision as it is. A copy of the
// registry that is older than those rows is then read again in full.
func (s Registry) FoldChanges(ctx context.Context, age time.Duration) error {
	_, err := s.pool.Exec(ctx, `
		WITH folded AS (
			DELETE FROM seckill.registry_change WHERE (activity_id IS NULL OR `+isOldChange+`)
			  AND EXISTS (SELECT FROM seckill.registry_change WHERE activity_id IS NOT NULL AND `+isOldChange+`)
			RETURNING token)
		INSERT INTO seckill.registry_change (token) SELECT bit_xor(token) FROM folded HAVING count(*) > 0`, age)

	return failed("shorten the log of the registry's changes", err)
}

const isOldChange = `noted_at <= statement_timestamp() - $1::interval`
