package approval_test

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/repair/approval"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

// compare is `reconcile --deep` of the scope, with the tasks that it opens.
func (s *shop) compare() *reconcile.Report {
	s.t.Helper()
	d := s.daemon
	r := reconcile.Reconciler{Registry: d.Postgres.Registry, Stocks: d.Redis, Orders: d.Postgres, Members: d.Redis, Claims: d.Postgres}
	var checks []string
	for _, c := range reconcile.Checks() {
		// The orders of these tests deduct nothing, and their scopes end soon.
		if c.ID != reconcile.CheckSoldMismatch && c.ID != reconcile.CheckRetentionRisk {
			checks = append(checks, c.ID)
		}
	}
	report, err := r.Run(s.t.Context(), reconcile.Options{Settle: time.Millisecond, Deep: true, Checks: checks})
	if err != nil {
		s.t.Fatal(err)
	}
	if err := d.Postgres.ReportTasks(s.t.Context(), report.Tasks(nil)); err != nil {
		s.t.Fatal(err)
	}
	return report
}

func (s *shop) wantFindings(want ...string) {
	s.t.Helper()
	r := s.compare()
	var got []string
	for _, f := range r.Findings {
		got = append(got, f.Check)
	}
	slices.Sort(got)
	if diff := cmp.Diff(want, got); diff != "" || len(r.Incomplete) > 0 {
		s.t.Errorf("findings (-want +got):\n%s\n%+v\n%+v", diff, r.Findings, r.Incomplete)
	}
	if len(want) == 0 && r.Verdict != reconcile.VerdictConsistent {
		s.t.Errorf("%s", r.Verdict)
	}
}

// opened is the task that the reconciliation opened.
func (s *shop) opened(kind string) pgstore.Task {
	s.t.Helper()
	tag := s.scope.Tag()
	tasks, err := s.daemon.Postgres.Tasks.List(s.t.Context(), pgstore.TaskFilter{Kinds: []string{kind}, Scope: &tag, States: pgstore.Unresolved})
	if err != nil || len(tasks) != 1 {
		s.t.Fatalf("tasks %s: %v, %v", kind, tasks, err)
	}
	return tasks[0]
}

// setState is `sale pause` or `sale resume`.
func (s *shop) setState(from, to lua.State) {
	s.t.Helper()
	b := s.runner.Batch()
	r := b.SetState(s.scope, lua.SetStateArgs{Expected: from, Target: to})
	s.run(b)
	if reply, err := r.Get(); err != nil || reply.State != to {
		s.t.Fatalf("set_state: %+v, %v", reply, err)
	}
	s.exec(`UPDATE seckill.scope SET state = $2 WHERE activity_id = $1`, s.scope.ActivityID, string(to))
}

func (s *shop) pause() { s.t.Helper(); s.setState(lua.StateActive, lua.StatePaused) }

func (s *shop) setStock(pairs ...any) {
	s.t.Helper()
	if err := s.redis.HSet(s.t.Context(), reservation.DefaultKeyspace.Stock(s.scope), pairs...).Err(); err != nil {
		s.t.Fatal(err)
	}
}

func (s *shop) rawStock() string {
	s.t.Helper()
	h, err := s.redis.HMGet(s.t.Context(), reservation.DefaultKeyspace.Stock(s.scope), "initial", "available", "reserved", "released_total").Result()
	if err != nil {
		s.t.Fatal(err)
	}
	return fmt.Sprint(h)
}

// sold gives the scope an active order, a cancelled one, two undecided reservations and a released one.
func (s *shop) sold() (ordered string) {
	s.t.Helper()
	ordered = s.reserve("ENQUEUED")
	cancelled := s.reserve("ENQUEUED")
	for _, id := range []string{ordered, cancelled} {
		s.mustOrder(id)
		b := s.runner.Batch()
		b.Transition(s.scope, lua.TransitionArgs{ReservationID: id, Target: reservation.StatusOrderCreated, OrderID: "o-" + id})
		s.run(b)
	}
	s.exec(`UPDATE shop.orders SET status = 'CANCELLED' WHERE reservation_id = $1`, cancelled)
	s.reserve()
	s.reserve("ENQUEUED")
	released := s.reserve("ENQUEUED", "RELEASE_PENDING")
	s.exec(`SELECT outcome FROM seckill.fence_reservations(ARRAY[$1], 'test', ARRAY[$2])`, released, s.scope.Tag())
	s.release(released)
	s.wantStock(units-4, 4, 1)
	return ordered
}

// A broken invariant is found, whatever broke it. Once paused and recounted, the scope is consistent again.
func TestRecountOfABrokenInvariant(t *testing.T) {
	t.Parallel()
	for name, fault := range map[string][]any{
		"too many available": {"available", units},
		"too few reserved":   {"reserved", 1},
		"initial":            {"initial", 7},
		"negative":           {"available", -3},
		"all of it":          {"initial", 5, "available", 90, "reserved", 33},
		"no number":          {"reserved", "many"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			s.sold()
			s.setStock(fault...)
			broken := s.rawStock()
			s.compare()
			task := s.opened(reconcile.CheckInvariantBroken)

			plan := s.show(task, all)
			if len(plan.Proposals) != 1 || plan.Proposals[0].Action != approval.None || !strings.Contains(plan.Proposals[0].Why.EN, "sale pause --activity "+s.scope.ActivityID) {
				t.Fatalf("while it sells: %+v", plan.Proposals)
			}
			wantOutcomes(t, s.mustApprove(task, all), map[approval.Outcome]int{approval.Nothing: 1})
			s.pause()
			plan = s.show(task, all)
			if p := plan.Proposals[0]; p.Action != approval.Recount || !strings.Contains(p.Does.EN, "by [initial 20, available 16, reserved 4, released_total 1]") {
				t.Fatalf("proposed: %+v", p)
			}
			if got := s.rawStock(); got != broken {
				t.Fatalf("a proposal changed the stock: %s", got)
			}
			report := s.mustApprove(task, all)
			wantOutcomes(t, report, map[approval.Outcome]int{approval.Applied: 1})
			s.wantStock(units-4, 4, 1)
			if !report.Resolved || s.state(task) != pgstore.TaskResolved {
				t.Error("nothing is left behind the task, and it is not resolved")
			}
			s.setState(lua.StatePaused, lua.StateActive)
			s.wantFindings(reconcile.CheckCancelledHoldsStock)
			s.keepsGuarantees()
			s.wantRecountAudited(broken)
		})
	}
}

// wantRecountAudited checks the audit row's actor and reason, and the stock before and after.
func (s *shop) wantRecountAudited(before string) {
	s.t.Helper()
	var actor, reason, was, is string
	err := s.db.QueryRow(s.t.Context(), `
		SELECT actor, reason, concat_ws(' ', detail#>>'{before,recount,seen,initial}', detail#>>'{before,recount,seen,available}',
		         detail#>>'{before,recount,seen,reserved}', detail#>>'{before,recount,seen,released_total}'),
		       concat_ws(' ', detail#>>'{after,stock,initial}', detail#>>'{after,stock,available}', detail#>>'{after,stock,reserved}')
		FROM seckill.audit_log WHERE subject = $1 AND action = 'repair_ended'`, s.scope.Tag()).Scan(&actor, &reason, &was, &is)
	if err != nil || actor != "alice" || reason != "looked at it" || "["+was+"]" != before || is != "20 16 4" {
		s.t.Errorf("audit trail: %s %q, before [%s], after %s: %v", actor, reason, was, is, err)
	}
}

// sibling gives the version a second bucket with the given number of units.
func (s *shop) sibling(has int64) {
	s.t.Helper()
	s.exec(`UPDATE seckill.scope_allocation SET total = 2 * total, buckets = 2`)
	s.exec(`INSERT INTO seckill.scope SELECT (jsonb_populate_record(s, '{"bucket_id": 1}')).* FROM seckill.scope AS s`)
	scope := s.scope
	scope.Bucket = 1
	saletest.Provision(s.t, s.runner, scope, has)
}

// A marker that no script would have written is no reason to change the stock.
func TestNoRecountForMarkers(t *testing.T) {
	t.Parallel()
	task := pgstore.Task{Kind: reconcile.CheckTransferConflict, Cause: transfer.CauseMarker, State: pgstore.TaskOpen, Scope: "a:1:s:2:v:3:b:0"}
	if _, none := errors.AsType[*approval.NoActionError](approval.Check(task, approval.Selection{})); !none {
		t.Error("a marker that contradicts its row can be approved")
	}
}

// A leaked reservation is fenced first, which rules out an order.
// Only then does a recount of the paused scope bring its unit back.
func TestLeakedReservations(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.sold()
	leaked := []string{s.reserve("ENQUEUED"), s.reserve("ENQUEUED")}
	for _, id := range leaked {
		s.orphan(id)
		s.redis.ZRem(t.Context(), reservation.DefaultKeyspace.Index(s.scope, reservation.ReservationExpiry), id)
	}
	s.wantFindings(reconcile.CheckCancelledHoldsStock, reconcile.CheckCountDrift, reconcile.CheckLeakedReservation, reconcile.CheckLeakedReservation)
	task := s.opened(reconcile.CheckLeakedReservation)
	drift := s.task(reconcile.CheckCountDrift)
	s.pause()
	if p := s.show(drift, all).Proposals; len(p) != 1 || p[0].Action != approval.None || !strings.Contains(p[0].Why.EN, "approve its fence") {
		t.Fatalf("a recount before the fences: %+v", p)
	}
	s.wantStock(units-6, 6, 1)

	plan := s.show(task, approval.Selection{Max: 1})
	if len(plan.Proposals) != 1 || !plan.Truncated {
		t.Fatalf("at most one: %+v", plan)
	}
	report := s.mustApprove(task, all)
	wantOutcomes(t, report, map[approval.Outcome]int{approval.Applied: 2})
	if report.Resolved {
		t.Error("it is resolved before the unit is back")
	}
	for _, id := range leaked {
		if s.claim(id) != reservation.OutcomeFenced || s.order(id) == nil {
			t.Errorf("an order can still come for %s", id)
		}
	}
	s.wantStock(units-6, 6, 1)
	if p := s.show(task, all).Proposals; len(p) != 1 || p[0].Action != approval.Recount {
		t.Fatalf("after the fences: %+v", p)
	}
	report = s.mustApprove(task, all)
	wantOutcomes(t, report, map[approval.Outcome]int{approval.Applied: 1})
	if !report.Resolved {
		t.Error("it is not resolved")
	}
	s.wantStock(units-4, 4, 1)
	s.setState(lua.StatePaused, lua.StateActive)
	s.wantFindings(reconcile.CheckCancelledHoldsStock)
	if p := s.show(drift, all).Proposals; len(p) != 1 || p[0].Action != approval.None {
		t.Errorf("nothing to recount: %+v", p)
	}
}
