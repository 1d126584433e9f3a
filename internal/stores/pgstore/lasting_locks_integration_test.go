//go:build integration

package pgstore_test

import (
	"sync"
	"testing"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/servicehealth"
)

func TestLastingLocksFindTheRootOfARowWait(t *testing.T) {
	t.Parallel()
	db := newDatabase(t)
	admin, editor, standby := connect(t, db.url), connect(t, db.url), connect(t, db.url)
	exec(t, admin, `CREATE TABLE goods AS SELECT 1 AS total; SELECT pg_advisory_lock(1)`) // no view reads this table
	exec(t, editor, `BEGIN; UPDATE goods SET total = 20`)
	exec(t, standby, `SET application_name = 'reconciler-lease standby'`)
	var waiting sync.WaitGroup
	waiting.Go(func() { _, _ = standby.Exec(t.Context(), `SELECT pg_advisory_lock(1)`) })
	for range 3 {
		consumer := connect(t, db.url)
		waiting.Go(func() { _, _ = consumer.Exec(t.Context(), `UPDATE goods SET total = total - 1`) })
	}
	awaitTrue(t, admin, `SELECT count(*) = 4 FROM pg_stat_activity WHERE datname = current_database() AND wait_event_type = 'Lock'`)

	for url, want := range map[string]servicehealth.WaitCause{db.as(t, "seckill_daemon"): servicehealth.WaitHidden, db.url: servicehealth.WaitIdle} {
		found, err := open(t, config.Postgres{URL: url}).LastingLocks(t.Context())
		if err != nil || len(found.Tables) > 0 || len(found.Roots) != 1 {
			t.Fatalf("found %+v, %v; want one root", found, err)
		}
		if root := found.Roots[0]; int64(root.PID) != int64(editor.PgConn().PID()) || root.Cause != want || len(root.Waiters) != 3 {
			t.Errorf("the root is %+v, want the editor with cause %d and 3 waiters", root, want)
		}
	}

	exec(t, editor, `ROLLBACK`)
	exec(t, admin, `SELECT pg_advisory_unlock(1)`)
	waiting.Wait()
	if found, err := db.store.LastingLocks(t.Context()); err != nil || len(found.Roots) > 0 {
		t.Errorf("after the rollback: %+v, %v", found, err)
	}
}
