//go:build integration || slow

package daemon_test

import (
	"fmt"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/internal/transfer"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

const riskUnknown = "The financial risk cannot be checked."

// onlyAfterFailovers lets no scheduled reconciliation or transfer pass come due during a test.
func onlyAfterFailovers(c *config.Config) {
	c.Reconcile.Quick = "@every 1000h"
	c.Reconcile.Repair = config.RepairAuto
	c.Transfer.Every = 1000 * time.Hour
}

func (s *sale) must(_ any, err error) {
	s.t.Helper()

	if err != nil {
		s.t.Fatal(err)
	}
}

// lostChanges are five sales, and the change that an operator makes to each just before a failover.
type lostChanges struct {
	paused, closed, ended, reduced, resumed *sale
}

// awaitLostChanges opens the sales, and lets a daemon see their Redis.
func (s *sale) awaitLostChanges() lostChanges {
	s.t.Helper()

	l := lostChanges{paused: s, closed: s.beside(10), ended: s.beside(10), reduced: s.beside(10), resumed: s.beside(10)}
	s.must(nil, s.manager().Change(s.t.Context(), []reservation.Scope{l.resumed.scope}, lua.StatePaused, "ann", "wrong price"))
	s.steps(s.open(), daemon.FailoverWatch)

	return l
}

// manager changes sales with an operator's privileges.
func (s *sale) manager() *sales.Manager {
	c := s.config
	c.Postgres.URL = s.db.Config().ConnString()

	return s.open(func(o *daemon.Options) { o.Config = c }).Services.Sales
}

func (l lostChanges) make() {
	s := l.paused
	s.t.Helper()

	manager := s.manager()
	ctx := s.t.Context()
	choice := func(of *sale) sales.Choice {
		return sales.Choice{ActivityID: of.scope.ActivityID, Version: &of.scope.Version}
	}
	by := sales.ActionOptions[sales.StateChange]{Actor: "ann", Reason: "wrong price"}
	withdrawal := transfer.SupplyRequest{Key: l.reduced.scope.VersionID(), Units: -4, Actor: "ann", Reason: "broken"}

	s.must(manager.Pause(ctx, sales.StateRequest{Choice: choice(l.paused), ActionOptions: by}))
	s.must(manager.Resume(ctx, sales.StateRequest{Choice: choice(l.resumed), ActionOptions: by}))
	s.must(manager.Close(ctx, sales.StateRequest{Choice: choice(l.closed), ActionOptions: by}))
	s.must(manager.SetTimes(ctx, []reservation.VersionID{l.ended.scope.VersionID()}, sales.RescheduleRequest{Times: sales.Times{Ends: &sales.Instant{At: time.Now()}}, Actor: "ann", Reason: "over"}))
	s.must(manager.Adjustment(ctx, sales.Adjustment{SupplyRequest: withdrawal}))
}

// inRedis fails unless Redis has all the changes.
func (l lostChanges) inRedis() error {
	s := l.paused
	ctx := s.t.Context()
	keys := reservation.DefaultKeyspace

	paused := s.redis.HGet(ctx, keys.Meta(l.paused.scope), "state").Val()
	closed := s.redis.HGet(ctx, keys.Meta(l.closed.scope), "state").Val()
	endsMS, _ := s.redis.HGet(ctx, keys.Meta(l.ended.scope), "ends_at_ms").Int64()
	available := s.redis.HGet(ctx, keys.Stock(l.reduced.scope), "available").Val()

	if paused != reservation.ScopePaused || closed != reservation.ScopeClosed || endsMS == 0 || endsMS > time.Now().UnixMilli() || available != "6" {
		return fmt.Errorf("the paused sale is %s, the closed one %s, the ended one ends at %s, and %s of 6 units are on sale",
			paused, closed, time.UnixMilli(endsMS), available)
	}

	if resumed := s.redis.HGet(ctx, keys.Meta(l.resumed.scope), "state").Val(); resumed != reservation.ScopeActive {
		return fmt.Errorf("the resumed sale is %s", resumed)
	}

	return nil
}

// wantNoPurchase fails if a new buyer gets a reservation.
func (s *sale) wantNoPurchase(scope reservation.Scope) {
	s.t.Helper()

	scripts, err := lua.NewRunner(s.redis)
	s.must(nil, err)

	batch := scripts.Batch()
	attempt := batch.Reserve(scope, saletest.NewPurchase(scope, "late", "late").Args(time.Hour))
	s.must(nil, batch.Run(s.t.Context()))

	if reply, err := attempt.Get(); err != nil || reply.Code == lua.ReserveAccepted {
		s.t.Errorf("a buyer in %s hears %v, %v", scope.Tag(), reply.Code, err)
	}
}

// wantReapplied waits for the changes, and for the end of the doubt. Call it as soon as the new master serves.
func (l lostChanges) wantReapplied() {
	s := l.paused
	s.t.Helper()

	began := time.Now()
	s.eventually(patience, l.inRedis)
	s.t.Logf("reapplied after %s", time.Since(began).Round(time.Millisecond))

	for _, stopped := range []*sale{l.paused, l.closed, l.ended} {
		s.wantNoPurchase(stopped.scope)
	}

	reader := s.open()
	s.eventually(patience, func() error {
		if h := reader.StatusSummary(s.t.Context()); h.Money.Short.EN == riskUnknown {
			return fmt.Errorf("the node is not reconciled: %s", h.Summary())
		}
		return nil
	})

	// Two runs may find the same loss, and then both reapply it.
	const repairs = `SELECT count(DISTINCT (check_id, activity_id)) FROM seckill.finding
		WHERE repair_state = 'done' AND check_id IN ('state_regressed', 'times_changed')`
	if n := saletest.Value[int](s.t, s.db, repairs); n != 4 {
		s.t.Errorf("the reports have %d reapplied changes, want the 4 that Redis has lost", n)
	}
}
