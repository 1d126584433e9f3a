//go:build integration

package approval_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/repair/approval"
	"github.com/seckill/reconciler/internal/texts"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reconcile"
	"github.com/seckill/reconciler/reservation"
)

func TestRecountBesideCancellations(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	for range 3 {
		s.mustOrder(s.reserve(reservation.StatusEnqueued, reservation.StatusOrderCreated))
	}
	s.setStock("available", units-4, "reserved", 4)
	s.compare()
	task := s.opened(reconcile.CheckCountDrift)
	s.pause()
	// Each count finds another number of active orders than the one before.
	var counts atomic.Int64
	s.daemon.RedisClients().Reading.AddHook(beforeCommands(func(...redis.Cmder) {
		s.exec(`UPDATE shop.orders SET status = CASE WHEN order_id IN (SELECT order_id FROM shop.orders ORDER BY 1 LIMIT $1) THEN 'CANCELLED' ELSE 'PAID' END`,
			[]int64{0, 1, 2, 3, 2}[counts.Add(1)%5])
	}))
	wantOutcomes(t, s.mustApprove(task, all), map[approval.Outcome]int{approval.Applied: 1})
	s.wantStock(units-3, 3, 0)
}

// If anything changes between showing a recount and approving it, nothing is done.
func TestRecountThatMoved(t *testing.T) {
	t.Parallel()
	for name, move := range map[string]func(s *shop){
		"the stock":        func(s *shop) { s.setStock("available", 1) },
		"resumed":          func(s *shop) { s.setState(lua.StatePaused, lua.StateActive) },
		"an order is gone": func(s *shop) { s.exec(`DELETE FROM shop.orders WHERE status = 'CREATED'`) },
		"a reservation that nothing finds": func(s *shop) {
			s.redis.ZRem(s.t.Context(), reservation.DefaultKeyspace.Index(s.scope, reservation.ReservationExpiry), s.ids[2])
		},
		"units that a transfer brought": func(s *shop) { s.brought(5) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			s.sold()
			s.setStock("available", 5)
			task := s.task(reconcile.CheckInvariantBroken)
			s.pause()
			plan := s.show(task, all)
			if plan.Proposals[0].Action != approval.Recount {
				t.Fatalf("%+v", plan.Proposals)
			}
			move(s)
			before := s.rawStock()
			report, err := s.approver.Apply(t.Context(), plan, alice)
			if err != nil {
				t.Fatal(err)
			}
			wantOutcomes(t, report, map[approval.Outcome]int{approval.Outdated: 1})
			if got := s.rawStock(); got != before {
				t.Errorf("stock %s, was %s", got, before)
			}
		})
	}
}

// A transfer took units away, and the journal lost its row.
// A recount must not bring them back, because they are in the other bucket.
func TestRecountOfALostTransfer(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.sold()
	s.sibling(units + 5)
	s.setStock("initial", units-5)
	task := s.task(reconcile.CheckInvariantBroken)
	s.pause()
	plan := s.show(task, all)
	if p := plan.Proposals[0]; p.Action != approval.None || !strings.Contains(p.Why.EN, "the buckets would have 45 of the 40") {
		t.Errorf("proposed %s: %s %s", p.Action, p.Does, p.Why)
	}
}

// The journal lost a transfer's row while its units were in transit.
// A recount of the donor brings them back, whichever bucket the version's task names.
func TestRecountBringsBackWhatWasOnItsWay(t *testing.T) {
	t.Parallel()
	for kind, cause := range map[string]string{reconcile.CheckAllocationMismatch: "test", reconcile.CheckTransferConflict: transfer.CauseSum} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			s.sold()
			s.sibling(units)
			s.setStock("initial", units-5)
			s.setStock("available", units-5-4)
			of := s.scope
			of.Bucket = 1
			report := reservation.TaskReport{Kind: kind, Scope: of.Tag(), Cause: cause, Count: 1}
			if err := s.daemon.Postgres.ReportTasks(t.Context(), []reservation.TaskReport{report}); err != nil {
				t.Fatal(err)
			}
			tasks, err := s.daemon.Postgres.Tasks.List(t.Context(), pgstore.TaskFilter{Kinds: []string{kind}, States: pgstore.Unresolved})
			if err != nil || len(tasks) != 1 {
				t.Fatalf("tasks %v, %v", tasks, err)
			}
			if p := s.show(tasks[0], all).Proposals; len(p) != 1 || p[0].Scope != s.scope || p[0].Action != approval.None || !strings.Contains(p[0].Why.EN, "pause it first") {
				t.Fatalf("before it is paused: %+v", p)
			}
			s.pause()
			wantOutcomes(t, s.mustApprove(tasks[0], all), map[approval.Outcome]int{approval.Applied: 1})
			s.wantStock(units-4, 4, 1)
		})
	}
}

func TestRecountBesideABrokenSibling(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.sibling(units)
	s.setStock("available", 5)
	task := s.task(reconcile.CheckInvariantBroken)
	s.pause()
	advises := func(want string) {
		t.Helper()
		if p := s.show(task, all).Proposals[0]; p.Action != approval.None || !strings.Contains(p.Why.EN, want) || !strings.Contains(p.Why.ZH, want) {
			t.Errorf("proposed %s: %s; want the advice %q", p.Action, p.Why, want)
		}
	}
	sibling := s.scope.VersionID().Scope(1)
	s.redis.Set(t.Context(), reservation.DefaultKeyspace.Stock(sibling), "no hash", 0)
	advises("reconciler reconcile " + texts.BucketFlags(sibling))
	s.redis.Del(t.Context(), reservation.DefaultKeyspace.Stock(sibling), reservation.DefaultKeyspace.Meta(sibling))
	advises("reconciler sale close " + texts.VersionFlags(sibling.VersionID()))
}

// One transfer is in transit, and another has lost its row. The units in transit still count towards the sum.
func TestRecountCountsWhatIsOnItsWay(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.sold()
	s.sibling(units + 5)
	s.exec(`INSERT INTO seckill.bucket_transfer (transfer_id, activity_id, sku_id, activity_version, donor_bucket, receiver_bucket, amount, created_by)
		VALUES ('t', $1, $2, $3, 0, 1, 6, 'test')`, s.scope.ActivityID, s.scope.SKUID, s.scope.Version)
	s.redis.HSet(t.Context(), reservation.DefaultKeyspace.Transfer(s.scope, "t"), "leg", "out", "amount", 6, "updated_at_ms", 1)
	s.setStock("initial", units-5-6)
	task := s.task(reconcile.CheckInvariantBroken)
	s.pause()
	if p := s.show(task, all).Proposals[0]; p.Action != approval.None || !strings.Contains(p.Why.EN, "the buckets would have 45 of the 40") {
		t.Errorf("proposed %s: %s %s", p.Action, p.Does, p.Why)
	}
}

// brought records that a transfer brought units to the bucket: the journal row and the marker.
func (s *shop) brought(amount int64) {
	s.t.Helper()
	s.sibling(units - amount)
	s.exec(`INSERT INTO seckill.bucket_transfer (transfer_id, activity_id, sku_id, activity_version, donor_bucket, receiver_bucket, amount, created_by)
		VALUES ('t', $1, $2, $3, 1, 0, $4, 'test')`, s.scope.ActivityID, s.scope.SKUID, s.scope.Version, amount)
	s.redis.HSet(s.t.Context(), reservation.DefaultKeyspace.Transfer(s.scope, "t"), "leg", "in", "amount", amount, "updated_at_ms", 1)
}

// A bucket to which a transfer brought units is recounted with them.
func TestRecountCountsTransfers(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.sold()
	s.brought(5)
	s.setStock("available", 5)
	task := s.task(reconcile.CheckInvariantBroken)
	s.pause()
	report := s.mustApprove(task, all)
	wantOutcomes(t, report, map[approval.Outcome]int{approval.Applied: 1})
	s.wantStock(units+5-4, 4, 1)
}

// A scope is not recounted unless all its evidence can be read.
func TestRecountWithoutEvidence(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.sold()
	s.setStock("available", 5)
	task := s.task(reconcile.CheckInvariantBroken)
	s.pause()
	plan := s.show(task, all)
	s.exec(`ALTER VIEW seckill.order_evidence RENAME TO gone`)
	before := s.rawStock()
	if report, err := s.approver.Apply(t.Context(), plan, alice); err == nil || report.Counts()[approval.Applied] > 0 {
		t.Errorf("%+v, %v", report, err)
	}
	if _, err := s.approver.Propose(t.Context(), task, all); err == nil {
		t.Error("it was proposed without evidence")
	}
	s.exec(`ALTER VIEW seckill.gone RENAME TO order_evidence`)
	s.exec(`ALTER TABLE shop.orders DISABLE TRIGGER ALL`)
	if report, err := s.approver.Apply(t.Context(), plan, alice); err == nil || report.Counts()[approval.Applied] > 0 {
		t.Errorf("without the order trigger: %+v, %v", report, err)
	}
	if got := s.rawStock(); got != before {
		t.Errorf("stock %s, was %s", got, before)
	}
}

// A lost reservation whose unit was never deducted takes one when it is restored. So the recount must not count it.
func TestRecountLeavesRoomForRestores(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	lost := s.sold()
	h := s.orphan(lost)
	s.redis.Del(t.Context(), reservation.DefaultKeyspace.User(s.scope, h["user_id"]))
	s.redis.HDel(t.Context(), reservation.DefaultKeyspace.Request(s.scope, h["request_id"]), h["request_id"])
	s.setStock("available", 99)
	task := s.task(reconcile.CheckInvariantBroken)
	s.pause()
	wantOutcomes(t, s.mustApprove(task, all), map[approval.Outcome]int{approval.Applied: 1})
	s.wantStock(units-3, 3, 1)
	d := s.daemon
	r := reconcile.Reconciler{
		Registry: d.Postgres.Registry, Stocks: d.Redis, Orders: d.Postgres, Members: d.Redis, Claims: d.Postgres, Mender: redisstore.Mender{Mendable: d.Redis},
		Guard: d.Services.Guard, Trail: d.Postgres,
	}
	o := reconcile.Options{
		Settle: time.Millisecond, Checks: []string{reconcile.CheckLostReservation},
		Repair: &reconcile.RepairOptions{Approve: func(int) bool { return true }, Policy: reservation.DefaultPolicy()},
	}
	if report, err := r.Run(t.Context(), o); err != nil || report.Verdict != reconcile.VerdictConsistent {
		t.Fatalf("%+v, %v", report, err)
	}
	s.wantStock(units-4, 4, 1)
	s.wantFindings(reconcile.CheckCancelledHoldsStock)
}

// Kinds without a safe action show the evidence of each reservation.
// Approving them does nothing, and says so.
func TestKindsThatAreExplained(t *testing.T) {
	t.Parallel()
	for kind, c := range map[string]struct {
		fault func(s *shop) string
		says  []string
	}{
		reconcile.CheckOrderCreatedWithoutOrder: {func(s *shop) string {
			id := s.reserve("ENQUEUED")
			b := s.runner.Batch()
			b.Transition(s.scope, lua.TransitionArgs{ReservationID: id, Target: reservation.StatusOrderCreated, OrderID: "o-lost"})
			s.run(b)
			return id
		}, []string{"order `o-lost`", "orders `-`"}},
		reconcile.CheckOrderAfterFence: {func(s *shop) string {
			id := s.reserve("ENQUEUED")
			s.exec(`SELECT outcome FROM seckill.fence_reservations(ARRAY[$1], 'test', ARRAY[$2])`, id, s.scope.Tag())
			s.exec(`ALTER TABLE shop.orders DISABLE TRIGGER ALL`)
			s.exec(`INSERT INTO shop.orders (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id)
				VALUES ('late', $1, 'q0', $2, $3, $4, 0, 'u0')`, id, s.scope.ActivityID, s.scope.SKUID, s.scope.Version)
			return id
		}, []string{"orders `late`", "claim `FENCED`"}},
		reconcile.CheckMalformedReservation: {func(s *shop) string {
			id := s.reserve()
			s.redis.HSet(s.t.Context(), reservation.DefaultKeyspace.Reservation(s.scope, id), "status", "ODD")
			return id
		}, []string{"its status is not recognised"}},
		reconcile.CheckOrderScopeMismatch: {func(s *shop) string {
			id := s.reserve("ENQUEUED")
			s.exec(`INSERT INTO shop.orders (order_id, reservation_id, request_id, activity_id, sku_id, activity_version, bucket_id, user_id)
				VALUES ('astray', $1, 'q0', $2, $3, $4, 5, 'stranger')`, id, s.scope.ActivityID, s.scope.SKUID, s.scope.Version)
			return id
		}, []string{"`bucket_id` is `0` in the reservation, but `5` in the order", "the order names another user"}},
	} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			id := c.fault(s)
			s.compare()
			task := s.opened(kind)
			before := s.rawStock()
			plan := s.show(task, all)
			if len(plan.Proposals) != 1 || plan.Proposals[0].ID != id || plan.Proposals[0].Action != approval.None {
				t.Fatalf("%+v", plan.Proposals)
			}
			for _, text := range c.says {
				if !strings.Contains(plan.Proposals[0].Why.EN, text) {
					t.Errorf("%q does not say %q", plan.Proposals[0].Why.EN, text)
				}
			}
			wantOutcomes(t, s.mustApprove(task, all), map[approval.Outcome]int{approval.Nothing: 1})
			if got := s.rawStock(); got != before || s.state(task) != pgstore.TaskOpen {
				t.Errorf("stock %s, was %s; task %s", got, before, s.state(task))
			}
			if err := s.daemon.Postgres.Tasks.Resolve(t.Context(), task.ID, "alice", "settled with the shop"); err != nil {
				t.Error(err)
			}
		})
	}
}

// The user has reserved again. Taking a unit for the old order would take the marker from the new reservation.
// So nothing is proposed while the new one counts.
func TestOrderAfterReleaseBesideANewerReservation(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	id := s.orderedAfterRelease()
	newer := s.reserve("ENQUEUED", "RELEASE_PENDING")
	old := s.hash(newer)
	marker := reservation.DefaultKeyspace.User(s.scope, s.hash(id)["user_id"])
	s.redis.Rename(t.Context(), reservation.DefaultKeyspace.User(s.scope, old["user_id"]), marker)
	s.redis.HSet(t.Context(), reservation.DefaultKeyspace.Reservation(s.scope, newer), "user_id", s.hash(id)["user_id"])
	task := s.task(reservation.TaskOrderAfterRelease)
	plan := s.show(task, all)
	if p := plan.Proposals[0]; p.Action != approval.None || p.Expected.Newer != newer || !strings.Contains(p.Why.EN, "newer reservation, `"+newer) {
		t.Fatalf("%+v", p)
	}
	wantOutcomes(t, s.mustApprove(task, all), map[approval.Outcome]int{approval.Nothing: 1})
	s.wantStatus(id, reservation.StatusReleased)
	if got := s.redis.Get(t.Context(), marker).Val(); got != newer {
		t.Errorf("the marker names %q", got)
	}
	// Once the newer one is fenced and released, it no longer blocks the repair.
	s.exec(`SELECT outcome FROM seckill.fence_reservations(ARRAY[$1], 'test', ARRAY[$2])`, newer, s.scope.Tag())
	s.release(newer)
	s.redis.Set(t.Context(), marker, newer, time.Hour) // as a failover may leave it
	wantOutcomes(t, s.mustApprove(task, all), map[approval.Outcome]int{approval.Applied: 1})
	s.wantStatus(id, reservation.StatusOrderCreated)
}

func TestNoRecountBesideASwappedTable(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.sold()
	s.setStock("available", 5)
	task := s.task(reconcile.CheckInvariantBroken)
	s.pause()
	s.exec(`ALTER TABLE shop.orders RENAME TO retired; CREATE TABLE shop.orders (LIKE shop.retired)`)
	if _, err := s.approver.Propose(t.Context(), task, all); err == nil || !strings.Contains(err.Error(), "shop.retired") {
		t.Errorf("the proposal: %v, want it refused for the swap", err)
	}
}
