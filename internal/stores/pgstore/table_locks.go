package pgstore

import (
	"context"
	"slices"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/seckill/reconciler/internal/pgsession"
	"github.com/seckill/reconciler/internal/servicehealth"
)

// lastingLock is how long a lock must last to be reported.
const lastingLock = time.Second

// ShortLockWaits makes a statement give up on a lasting lock, so that one locked table leaves time for other checks.
func ShortLockWaits(c *pgx.ConnConfig) { c.RuntimeParams["lock_timeout"] = lastingLock.String() }

// tableLocksSQL finds the locks that block writes to schema seckill or to anything that its views read, including
// partitions and indexes. It reads only the catalog, so it waits for none of them.
var tableLocksSQL = `
	WITH RECURSIVE used (oid) AS (
		SELECT oid FROM pg_class WHERE relnamespace = to_regnamespace('seckill')
		UNION SELECT part.oid FROM used, LATERAL (
			SELECT d.refobjid FROM pg_rewrite AS r JOIN pg_depend AS d ON d.classid = 'pg_rewrite'::regclass AND d.objid = r.oid
			WHERE r.ev_class = used.oid AND d.refclassid = 'pg_class'::regclass
			UNION ALL SELECT inhrelid FROM pg_inherits WHERE inhparent = used.oid
			UNION ALL SELECT indexrelid FROM pg_index WHERE indrelid = used.oid) AS part (oid))
	SELECT l.virtualtransaction, (array_agg(l.relation::regclass::text ORDER BY l.relation))[:5], l.mode, ` + pgsession.NameSQL("l.pid") + `,
	       ARRAY(SELECT DISTINCT ` + pgsession.NameSQL("blocker") + ` FROM unnest(pg_blocking_pids(l.pid)) AS blocker WHERE NOT l.granted LIMIT 5)
	FROM pg_locks AS l
	WHERE l.locktype = 'relation' AND l.database = (SELECT oid FROM pg_database WHERE datname = current_database())
	  AND l.mode IN ('ShareLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock') AND l.relation IN (TABLE used)
	GROUP BY l.virtualtransaction, l.pid, l.mode, l.granted ORDER BY l.granted DESC, l.mode, l.pid`

type transactionLock struct {
	Transaction string
	servicehealth.TableLock
}

// LastingLocks lists the table locks that block the daemon or the orders. If there are any, it waits a second to see
// which of them last.
func (s *Store) LastingLocks(ctx context.Context) ([]servicehealth.TableLock, error) {
	const action = "look for table locks"
	before, err := collect(ctx, s, action, pgx.RowToStructByPos[transactionLock], tableLocksSQL)
	if len(before) == 0 {
		return nil, err
	}
	select {
	case <-ctx.Done():
	case <-time.After(lastingLock):
	}
	after, err := collect(ctx, s, action, pgx.RowToStructByPos[transactionLock], tableLocksSQL)
	var lasting []servicehealth.TableLock
	for _, lock := range after {
		if slices.ContainsFunc(before, func(earlier transactionLock) bool { return earlier.Transaction == lock.Transaction }) {
			lasting = append(lasting, lock.TableLock)
		}
	}
	return lasting, err
}
