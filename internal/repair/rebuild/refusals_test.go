//go:build integration

package rebuild_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/mode"
	"github.com/seckill/reconciler/internal/pgauthority"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/repair/approval"
	"github.com/seckill/reconciler/internal/repair/rebuild"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

const started = `seckill.audit_log WHERE action = 'rebuild_started'`

func TestARefusedSKUDoesNotStopTheOthers(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	type buckets = []reservation.Scope
	evict := func(b buckets) {
		s.redis.Del(s.ctx, reservation.DefaultKeyspace.Meta(b[0]), reservation.DefaultKeyspace.Stock(b[0]))
	}
	const partly = "only some of the keys"
	cases := map[string]struct {
		says    string
		prepare func(buckets)
		damage  func(buckets) // nil: bucket 0 is lost
	}{
		"stock":        {says: partly, damage: func(b buckets) { s.redis.Del(s.ctx, reservation.DefaultKeyspace.Stock(b[0])) }},
		"meta":         {says: partly, damage: func(b buckets) { s.redis.Del(s.ctx, reservation.DefaultKeyspace.Meta(b[0])) }},
		"orders":       {says: partly, damage: evict, prepare: func(b buckets) { s.sell(b[0], 1) }},
		"reservations": {says: partly, damage: evict, prepare: func(b buckets) { s.buyer(b[0]).Reserve(t, s.scripts, time.Hour) }},
		"markers":      {says: partly, damage: evict, prepare: func(b buckets) { s.transfer(b[0], b[1], 1) }},
		"held":         {says: "sale unhold", prepare: func(b buckets) { s.must(s.Postgres.Registry.HoldScopes(s.ctx, b[:1], "bob", "looking")) }},
		"sibling":      {says: "Delete its damaged key", prepare: func(b buckets) { s.redis.HSet(s.ctx, reservation.DefaultKeyspace.Stock(b[1]), "available", "many") }},
		"expired": {says: "retention has ended", prepare: func(buckets) {
			s.exec(`UPDATE seckill.scope SET ends_at = now(), retention_until = now() + interval '59 seconds' WHERE sku_id = 'expired'`)
		}},
		"request": {says: "`request_id`", prepare: func(b buckets) {
			s.sell(b[0], 1)
			s.hideColumn("request_id", "request")
		}},
		"user": {says: "`user_id`", prepare: func(b buckets) {
			s.sell(b[0], 1)
			s.hideColumn("user_id", "user")
		}},
		"healthy": {says: "open"},
	}
	for sku, c := range cases {
		b := s.create(sku, 2)
		if c.prepare != nil {
			c.prepare(b)
		}
		if c.damage != nil {
			c.damage(b)
		} else {
			s.lose(b[0])
		}
	}
	plan, err := s.run()
	s.must(err)
	for _, v := range plan.Versions {
		s.wantText(v.Detail, cases[v.SKUID].says)
		if v.SKUID != "healthy" {
			s.wantStock("lost", v.Scope(0))
		}
	}
	s.wantRows(1, started)
}

func TestARefusedSKUDoesNotDelayAnUnfinishedRebuild(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	refused, unfinished := s.create("a", 1)[0], s.create("b", 1)[0]
	s.sell(refused, 1)
	s.sell(unfinished, 2)
	s.hideColumn("request_id", "a")
	s.lose(refused, unfinished)
	ctx, interrupt := context.WithCancel(s.ctx)
	defer interrupt()
	s.before(rebuild.RestoreOrders, interrupt)
	_, err := s.Run(ctx, s.activity, "alice", "Redis is empty")
	s.wantText(err, "The rebuild is unfinished")

	s.Patience = time.Nanosecond
	s.backlog = func() worker.Group { return worker.Group{Unread: "broker_missing"} }
	s.rebuild(rebuild.Refused, rebuild.Rebuilt)
	s.wantStock("lost, ACTIVE 8/10", refused, unfinished)
}

func TestAnyKeyOfAnOrderThatSurvivesRefusesItsVersion(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	keys := s.Redis.Keys()
	for sku, keyOf := range map[string]func(saletest.Purchase) string{
		"hash":   func(p saletest.Purchase) string { return keys.Reservation(p.Scope, p.ID) },
		"marker": func(p saletest.Purchase) string { return keys.User(p.Scope, p.UserID) },
		"result": func(p saletest.Purchase) string {
			return keys.RequestShard(p.Scope, reservation.RequestShard(p.RequestID))
		},
	} {
		b := s.create(sku, 2)
		s.sell(b[0], 2)
		key := keyOf(s.sell(b[1], 2)[1])
		kept := s.redis.Dump(s.ctx, key).Val()
		s.lose(b...)
		s.must(s.redis.Restore(s.ctx, key, time.Hour, kept).Err())
	}
	for _, v := range s.rebuild(rebuild.Refused, rebuild.Refused, rebuild.Refused).Versions {
		s.wantText(v.Detail, "only some of the keys")
	}
	s.wantRows(0, started)
}

func TestARefusedApprovalDoesNotWaitForTheConsumer(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	b := s.create("sku", 1)
	s.sell(b[0], 1)
	s.hideColumn("request_id", "sku")
	s.lose(b...)
	approver := s.daemon.Approver()
	approver.Rebuilder().SetConsumers(s)
	approver.Rebuilder().Progress = func(p rebuild.Progress) { t.Errorf("it has begun %s", p.Text()) }
	report, err := approver.Apply(s.ctx, s.propose(approver), approval.Act{Actor: "alice", Reason: "Redis is empty"})
	s.must(err)
	s.wantText(report.Results[0].Detail, "`request_id`")
	s.wantRows(1, openTasks)
}

// propose previews the approval of the first task.
func (s *shop) propose(approver *approval.Approver) approval.Plan {
	s.t.Helper()
	tasks, err := s.Postgres.Tasks.List(s.ctx, pgstore.TaskFilter{States: pgstore.Unresolved})
	s.must(err)
	plan, err := approver.Propose(s.ctx, tasks[0], approval.Selection{})
	s.must(err)
	return plan
}

func TestARefusedPreviewYieldsToAColleaguesRebuild(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	b := s.create("sku", 1)
	sold := s.sell(b[0], 1)[0]
	s.lose(b...)
	// This is what a preview sees if the colleague restores an order after it has found the bucket lost.
	marker := s.Redis.Keys().User(b[0], sold.UserID)
	s.must(s.redis.Set(s.ctx, marker, sold.ID, time.Hour).Err())
	approver, by := s.daemon.Approver(), approval.Act{Actor: "bob", Reason: "Redis is empty"}
	plan := s.propose(approver)
	s.wantText(plan.Rebuild.Versions[0].Detail, "--discard-keys")
	s.must(s.redis.Del(s.ctx, marker).Err())

	s.before(rebuild.Verify, func() {
		if _, err := approver.Apply(s.ctx, plan, by); !errors.Is(err, pgstore.ErrRebuilding) {
			t.Errorf("during the other rebuild: %v", err)
		}
	})
	s.rebuild(rebuild.Rebuilt)
	if report, err := approver.Apply(s.ctx, plan, by); err != nil || len(report.Results) > 0 || !report.Resolved {
		t.Errorf("after the other rebuild: %+v, %v", report.Results, err)
	}
}

func TestOrdersNeedAVersionOnlyIfThereAreSeveral(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.hideColumn("activity_version", "")
	order := func(id string) {
		s.exec(`INSERT INTO shop.orders VALUES ($1, $1, $1, $2, 'sku', NULL, 0, $1)`, id, s.activity)
	}
	wantGaps := func(want string) {
		ready, err := rebuild.SampleOrders(s.ctx, s.Postgres)
		s.must(err)
		s.wantText(ready.Gaps, want)
	}
	first := s.create("sku", 1)
	order("ann")
	wantGaps("[]")
	s.lose(first...)
	s.rebuild(rebuild.Rebuilt)
	s.wantStock("ACTIVE 9/10", first...)

	second := s.createVersion("sku", 2, 1)
	order("bob")
	wantGaps("[{activity_version 1 bob}]")
	s.lose(second...)
	s.wantText(s.rebuild(rebuild.Refused).Versions[0].Detail, "place_claims(ARRAY['bob']")
	s.exec(`SELECT seckill.place_claims(ARRAY['bob'], $1, 'sku', 2)`, s.activity)
	s.rebuild(rebuild.Rebuilt)
	s.wantStock("ACTIVE 9/10", second...)
}

func TestTheWaitForTheConsumer(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.Patience = time.Nanosecond
	b := s.create("sku", 2)
	s.lose(b[0])
	for says, group := range map[string]worker.Group{
		"backlog of 3":   {Online: 1, Lag: 3, OldestMS: time.Now().Add(-time.Hour).UnixMilli()},
		"backlog of 4":   {Lag: 4, Unread: "group_absent", Absent: true},
		"broker_missing": {Unread: "broker_missing"},
	} {
		s.backlog = func() worker.Group { return group }
		_, err := s.run()
		s.wantText(err, says)
	}
	s.wantRows(0, started)

	// Other sales keep the topic busy, and the surviving bucket sells. These claims are new whenever they are read.
	s.backlog = func() worker.Group { return worker.Group{Lag: 100, OldestMS: time.Now().Add(time.Second).UnixMilli()} }
	s.exec(`ALTER TABLE seckill.reservation_claim ALTER claimed_at SET DEFAULT now() + interval '1 hour'`)
	s.sell(b[1], 1)
	s.rebuild(rebuild.Rebuilt)

	s.lose(b[1])
	_, err := s.run()
	s.wantText(err, "may use another Redis")
	s.wantStock("lost", b[1])
}

func TestABucketLostDuringTheWaitNeedsItsOwnWait(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	b := s.create("sku", 2)
	s.lose(b[0])
	s.before(rebuild.RecordStart, func() { s.lose(b[1]) })
	_, err := s.run()
	s.wantText(err, "changed during the wait")
	s.wantRows(0, started)
}

func TestOneRebuildRunsAtATime(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.lose(s.create("sku", 1)...)
	s.before(rebuild.RestoreOrders, func() {
		if _, err := s.run(); !errors.Is(err, pgstore.ErrRebuilding) {
			t.Errorf("a second rebuild: %v", err)
		}
	})
	s.rebuild(rebuild.Rebuilt)
}

func TestAHoldStopsARunningRebuild(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	b := s.create("sku", 1)
	s.lose(b...)
	s.before(rebuild.Reopen, func() { s.must(s.Postgres.Registry.HoldScopes(s.ctx, b, "bob", "wrong Redis")) })
	_, err := s.run()
	s.wantText(err, "sale unhold")
	s.wantStock("PAUSED 10/10", b...)
}

func TestNothingIsRebuiltWithoutTheOrderTrigger(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.lose(s.create("sku", 1)...)
	s.exec(`ALTER TABLE shop.orders DISABLE TRIGGER zzz_seckill_order_insert`)
	if _, err := s.run(); !errors.As(err, new(*pgauthority.FenceNotReadyError)) {
		t.Errorf("got %v, want the guard's objection", err)
	}
	s.wantRows(0, started)
}

func TestNothingIsRebuiltInObserveMode(t *testing.T) {
	t.Parallel()
	s := newShop(t, func(c *config.Config) { c.Mode = config.ModeObserve })
	if _, err := s.run(); !errors.Is(err, mode.ErrObserve) {
		t.Errorf("got %v, want the mode's refusal", err)
	}
}
