//go:build integration

package daemon_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/health/status"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/repair/approval"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// approves shows a task and then approves what was shown, as an operator does.
func (s *sale) approves(d *daemon.Daemon, task pgstore.Task, sel approval.Selection) approval.Report {
	s.t.Helper()
	ctx := s.t.Context()
	approver, err := d.ApproverOn(s.operator())
	if err != nil {
		s.t.Fatal(err)
	}
	plan, err := approver.Propose(ctx, task, sel)
	if err == nil {
		err = approver.Keep(ctx, plan)
	}
	if err == nil {
		plan, err = approver.Recall(ctx, plan)
	}
	var report approval.Report
	if err == nil {
		report, err = approver.Apply(ctx, plan, approval.Act{Actor: "ann", Reason: "test"})
	}
	if err != nil {
		s.t.Fatal(err)
	}
	return report
}

func TestOneTaskForAllStuckScopesCanBeApproved(t *testing.T) {
	t.Parallel()
	s := newSale(t, stacktest.Shared(t), func(c *config.Config) {
		c.RocketMQ.ConsumerGroup, c.Fencer.EscalateAfter = c.RocketMQ.ConsumerGroup+"-mistyped", time.Millisecond
	})
	other, third := s.beside(10), s.beside(10)
	a, b, c := s.expired("ENQUEUED"), other.expired("ENQUEUED"), third.expired("ENQUEUED")
	waiting := other.reserveAnd(time.Hour, other.walking([]reservation.Status{reservation.StatusEnqueued})...)
	d := s.open()
	var tasks []pgstore.Task
	s.passesUntil(d, func(daemon.Verdict) error {
		if tasks = s.tasksOf(reservation.TaskEvidenceStuck); len(tasks) != 1 || !tasks[0].Gathered() || tasks[0].Count != 3 {
			return fmt.Errorf("tasks %+v, want one for three reservations", tasks)
		}
		return nil
	})
	if report := s.approves(d, tasks[0], approval.Selection{Reservations: []string{b}}); report.Resolved || s.fences() != 1 {
		t.Errorf("%d fences after the approval of one reservation: %+v", s.fences(), report)
	}
	if report := s.approves(d, tasks[0], approval.Selection{Many: true, Max: 1}); report.Resolved || s.fences() != 2 {
		t.Errorf("%d fences after the approval of one more: %+v", s.fences(), report)
	}
	if report := s.approves(d, tasks[0], approval.Selection{Many: true, Max: 10}); !report.Resolved {
		t.Errorf("the task stays open: %+v", report)
	}
	s.holdsGuarantees([]string{a})
	other.holdsGuarantees([]string{b, waiting})
	third.holdsGuarantees([]string{c})
	if err := other.is(reservation.StatusEnqueued, waiting); err != nil || s.fences() != 3 {
		t.Errorf("%v, %d fences", err, s.fences())
	}
}

func TestCancelledOrdersNotifyOnceAndOnlyInASoldOutSale(t *testing.T) {
	t.Parallel()
	s := newSale(t, stacktest.Shared(t)).beside(3)
	buy := func() string {
		id := s.reserve(time.Hour)
		s.mustOrder(id)
		s.walk(id, reservation.StatusEnqueued, reservation.StatusOrderCreated)
		return id
	}
	cancel := func(id string) { s.exec(`UPDATE shop.orders SET status = 'CANCELLED' WHERE reservation_id = $1`, id) }
	warns := func(units int64) []pgstore.Task {
		t.Helper()
		if _, err := s.open().Step(t.Context(), daemon.JobProbe); err != nil { // a new daemon, which does not rest
			t.Fatal(err)
		}
		if got := s.tasks()[reconcile.CheckCancelledHoldsStock]; got != units {
			t.Fatalf("a task for %d units, want %d", got, units)
		}
		return s.tasksOf(reconcile.CheckCancelledHoldsStock)
	}
	cancel(buy())
	second := buy()
	warns(0)
	third := buy()
	task, d := warns(1)[0], s.open()
	if notifying, err := d.Postgres.Tasks.UnresolvedIDs(t.Context(), 10); err != nil || len(notifying) != 1 {
		t.Errorf("the tasks that notify are %v, %v", notifying, err)
	}

	// Neither a pause nor more cancellations make a second task, or a trouble that could escalate.
	setState := func(state string) {
		s.must(nil, s.redis.HSet(t.Context(), reservation.DefaultKeyspace.Meta(s.scope), "state", state).Err())
	}
	setState("PAUSED")
	warns(1)
	setState("ACTIVE")
	cancel(second)
	if again := warns(2)[0]; again.ID != task.ID {
		t.Errorf("task %d has become task %d", task.ID, again.ID)
	}

	troubles := slices.DeleteFunc(d.StatusSummary(t.Context()).Troubles(), func(trouble status.Trouble) bool {
		return !strings.HasPrefix(trouble.Key, reconcile.CheckCancelledHoldsStock)
	})
	if len(troubles) != 1 || troubles[0].Doubt || len(troubles[0].Affected) > 0 {
		t.Errorf("the troubles are %+v", troubles)
	}

	s.config.Returns.Enabled = true
	warns(0)
	s.config.Returns.Enabled = false
	warns(2)

	s.exec(`UPDATE seckill.scope SET starts_at = now() - interval '2 minutes', ends_at = now() - interval '1 minute'`)
	warns(0)
	s.exec(`UPDATE seckill.scope SET ends_at = now() + interval '1 hour'`)

	if report := s.approves(d, warns(2)[0], approval.Selection{Action: approval.Accept}); !report.Resolved {
		t.Errorf("the task stays open: %+v", report)
	}
	cancel(third)
	warns(0)
}
