//go:build integration

package main

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/reservation"
)

func TestOneCommandRebuildsAnActivity(t *testing.T) {
	t.Parallel()
	s := newTroubledShop(t, 2)
	s.run(exitDone, "sale create $ACTIVITY --sku other --version 1 --total 10 --starts now --ends +1h")
	s.reserve(s.sale, "ann", reservation.StatusEnqueued)
	s.send(s.route.topic, "reservation_id", "ann")
	s.loseActivity()
	s.run(exitDone, rebuildCommand, "2 of 2 sales", s.stack.Redis().Addr())
	s.run(exitDone, rebuildCommand+" --yes --dry-run", "2 of 2 sales")
	s.run(exitFailed, rebuildCommand+" --yes --scope "+s.sale.Tag(), "cannot be limited")
	if s.redis.Exists(t.Context(), reservation.DefaultKeyspace.Meta(s.sale)).Val() != 0 || len(s.openTasks()) > 0 {
		t.Fatalf("a preview or a refused approval has created keys or tasks: %v", s.openTasks())
	}

	s.sql(`INSERT INTO seckill.expected_queue (broker, topic, queues) VALUES ('gone', $1, 1)`, s.route.topic)
	s.run(exitFailed, rebuildCommand+" --yes", "broker_missing")
	s.sql(`DELETE FROM seckill.expected_queue`)

	s.consumes = func([]byte) { s.order("ann") }
	s.await(func() error {
		return s.db.QueryRow(t.Context(), `SELECT FROM shop.orders WHERE user_id = 'ann'`).Scan()
	})
	t.Log(s.run(exitDone, rebuildCommand+" --yes --max 1", "Step 7 of 7", "Rebuilt and verified 2 of 2 sales"))
	s.wantStock(s.sale, "ACTIVE", 8, 2)
	if current := s.redis.Get(t.Context(), reservation.DefaultKeyspace.CurrentVersion(s.sale.ActivityID)).Val(); current != "1" || len(s.openTasks()) > 0 {
		t.Errorf("the current version is %q, and the open tasks are %v", current, s.openTasks())
	}
	t.Log(s.run(exitDone, "report sale $ACTIVITY", "2 of 30 units are sold"))
}

func TestStatusFollowsTheRebuildOfAnImportedSale(t *testing.T) {
	t.Parallel()
	s := newTroubledShop(t, 1)
	statusSays := func(want string) {
		t.Helper()
		if _, stdout, _ := s.program("status", "--output", "json"); !strings.Contains(stdout, want) {
			t.Errorf("the status does not say %q:\n%s", want, stdout)
		}
	}
	s.sql(`UPDATE seckill.scope SET imported = true, owner_state = state`)
	s.loseActivity()
	s.sql(`ALTER TABLE seckill.audit_log ADD CONSTRAINT interrupt CHECK (action <> 'rebuild_ended')`)
	s.run(exitFailed, rebuildCommand+" --yes", "The rebuild is unfinished")
	statusSays("rebuild is running or was interrupted")
	tasks := s.openTasks()
	if len(tasks) != 1 {
		t.Fatalf("the unfinished rebuild has the tasks %v, want one", tasks)
	}
	s.run(exitFailed, "task approve "+tasks[0].ID+" --reservation zoe --reason flushed --yes", "cannot be limited")

	s.sql(`ALTER TABLE seckill.audit_log DROP CONSTRAINT interrupt`)
	s.run(exitDone, rebuildCommand+" --yes", "current_version")
	statusSays("waits for the shop to resume it")
	s.run(exitDone, "sale resume $ACTIVITY --version 1")
	s.wantStock(s.sale, "ACTIVE", 9, 1)
}

func TestStatusDoesNotCountTheOrdersThatARebuildRestores(t *testing.T) {
	t.Parallel()
	s := newTroubledShop(t, 1)
	want := func(when string, warns bool) {
		t.Helper()
		if _, stdout, _ := s.program("status", "--output", "json"); strings.Contains(stdout, "double sale") != warns {
			t.Errorf("%s, a warning of double sales is wanted: %t\n%s", when, warns, stdout)
		}
	}
	s.failOver(s.sale, "zoe")
	s.sql(`UPDATE seckill.scope SET rebuild_transfers = '{}'`)
	s.compareBy("--deep")
	want("during the rebuild", false)
	s.sql(`UPDATE seckill.scope SET rebuild_transfers = NULL`)
	s.sql(`INSERT INTO seckill.audit_log (actor, action, scope, subject, reason) VALUES ('ann', 'rebuild_ended', $1, '', 'test')`, s.sale.Tag())
	want("after its end", false)
	s.compareBy("--deep")
	want("once a later reconciliation finds the order without its unit", true)
}

func TestDoctorWarnsOfOrdersThatPreventARebuild(t *testing.T) {
	t.Parallel()
	s := newTroubledShop(t, 1)
	s.sql(`UPDATE shop.orders SET request_id = ''`)
	var report struct {
		Rows []struct{ Check, State, Why string }
	}
	_, stdout, _ := s.program("doctor", "--output", "json")
	wantJSON(t, stdout, &report)
	warned := false
	for _, row := range report.Rows {
		warned = warned || row.Check == "rebuild" && row.State == "warning" && strings.Contains(row.Why, "no valid request_id")
	}
	if !warned {
		t.Errorf("doctor does not warn: %+v", report.Rows)
	}
	s.loseActivity()
	t.Log(s.run(exitFailed, rebuildCommand+" --yes", "no valid `request_id`"))
}
