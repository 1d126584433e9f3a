package pgstore_test

import (
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

func TestAWithdrawnApprovalCountsAsNone(t *testing.T) {
	t.Parallel()

	db := newDatabase(t)
	scopes := []reservation.Scope{db.scope}

	var task int64

	err := connect(t, db.url).QueryRow(t.Context(), `INSERT INTO seckill.manual_task (kind, scope, cause, count, state, decided_at, decided_by)
		VALUES ('release_storm', $1, 'max_release', 1, 'resolved', clock_timestamp() - interval '1 second', 'ann') RETURNING id`, db.scope.Tag()).Scan(&task)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := db.store.Fence(t.Context(), worker.CauseConsumed, requests(db.scope, "r1")); err != nil {
		t.Fatal(err)
	}

	for _, cutoffMS := range []int64{time.Now().UnixMilli(), pgstore.CoversNoSend} {
		if err := db.store.Tasks.ApproveReleases(t.Context(), task, pgstore.Approvals{"r1": cutoffMS}); err != nil {
			t.Fatal(err)
		}

		withdrawn := cutoffMS == pgstore.CoversNoSend

		if fences, err := db.store.DaemonFences(t.Context(), scopes, time.Hour); err != nil || (fences[db.scope] == 1) != withdrawn {
			t.Errorf("withdrawn: %t; fences that count toward the limit: %v, %v", withdrawn, fences, err)
		}
		if silent, err := db.store.SilentReleases(t.Context(), scopes, time.Hour); err != nil || (len(silent) == 1) != withdrawn {
			t.Errorf("withdrawn: %t; silent releases: %v, %v", withdrawn, silent, err)
		}
		if approved, err := db.store.Tasks.HaltWasApproved(t.Context(), scopes); err != nil || approved == withdrawn {
			t.Errorf("withdrawn: %t; the halt was approved: %t, %v", withdrawn, approved, err)
		}
	}
}
