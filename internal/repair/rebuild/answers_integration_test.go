//go:build integration

package rebuild_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/daemon"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/health/status"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/repair/rebuild"
	"github.com/seckill/reconciler/internal/sales"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// The statuses of reserve.lua that these tests expect.
const (
	busy      = "CONFIG_MISSING"
	queued    = "QUEUED"
	ordered   = "ORDER_CREATED"
	notActive = "ACTIVITY_NOT_ACTIVE"
	cancelled = "ORDER_CANCELLED"
	reserved  = "USER_ALREADY_RESERVED" // with the request's own reservation id, gateways answer SYSTEM_BUSY
)

// answer repeats a buyer's request.
func (s *shop) answer(p saletest.Purchase) string {
	s.t.Helper()
	batch := s.scripts.Batch()
	result := batch.Reserve(p.Scope, p.Args(time.Minute))
	s.must(batch.Run(s.ctx))
	reply, err := result.Get()
	s.must(err)
	return reply.Status
}

func (s *shop) wantAnswer(p saletest.Purchase, allowed ...string) {
	s.t.Helper()
	if got := s.answer(p); !slices.Contains(allowed, got) {
		s.t.Errorf("%s hears %s in %s, want one of %v", p.UserID, got, p.Scope, allowed)
	}
}

func (s *shop) markImported() {
	s.exec(`UPDATE seckill.scope SET imported = true, owner_state = state`)
	s.exec(`UPDATE seckill.scope_allocation SET current_since = NULL`)
}

func (s *shop) wantCurrent(want string) {
	s.t.Helper()
	if got := s.redis.Get(s.ctx, reservation.DefaultKeyspace.CurrentVersion(s.activity)).Val(); got != want {
		s.t.Errorf("current_version is %q, want %q", got, want)
	}
}

// nextStep is what the status summary asks of an operator.
func (s *shop) nextStep() string {
	scopes, err := s.Postgres.Registry.Scopes(s.ctx, pgstore.ScopeFilter{Live: true})
	s.must(err)
	var steps []string
	for _, p := range status.ReadSummary(s.ctx, status.Sources{
		Postgres: s.Postgres, Redis: s.Redis, Allocator: s.Allocator, Config: s.daemon.Config(), Scopes: scopes, Snapshots: s.Redis.Snapshots(s.ctx, pgstore.ScopesOf(scopes)),
	}).Chores() {
		steps = append(steps, p.Step.EN)
	}
	return fmt.Sprint(steps)
}

func TestRetryingBuyersHearBusyUntilTheTruth(t *testing.T) {
	t.Parallel()
	for _, imported := range []bool{false, true} {
		s := newShop(t)
		b := s.create("sku", 1)
		if imported {
			s.markImported()
		}
		winner, waiting := s.sell(b[0], 1)[0], s.buyer(b[0])
		retry := func() {
			s.wantAnswer(winner, busy, ordered)
			s.wantAnswer(waiting, busy)
		}
		s.lose(b...)
		for step := rebuild.CreateKeys; step <= rebuild.Reopen; step++ {
			ctx, interrupt := context.WithCancel(s.ctx)
			s.before(step, interrupt)
			_, _ = s.Run(ctx, s.activity, "alice", "interrupted")
			s.work(daemon.JobSales)
			retry()
		}
		// Neither new times nor a resume by a tool that knows nothing of rebuilds opens the bucket early.
		_, err := s.sales.SetTimes(s.ctx, []reservation.VersionID{b[0].VersionID()}, sales.RescheduleRequest{Actor: "bob", Reason: "the same times"})
		s.must(err)
		s.must(s.redis.HSet(s.ctx, reservation.DefaultKeyspace.Meta(b[0]), "state", "ACTIVE").Err())
		s.work(daemon.JobSales)
		s.Progress = func(rebuild.Progress) { retry() }
		s.rebuild(rebuild.Rebuilt)
		if imported {
			s.work(daemon.JobSales)
			retry()
			s.wantConsistent()
			s.must(s.sales.Change(s.ctx, b, lua.StateActive, "alice", "as advised"))
		}
		s.wantAnswer(winner, ordered)
		s.wantAnswer(waiting, queued)
		s.wantCurrent("1")
	}
}

// Two orders are cancelled, and the first buyer has bought again.
func TestARetryOfACancelledOrderIsNoNewRequest(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		reselling, imported bool
		second, stock       string
	}{
		"reselling":             {reselling: true, second: cancelled, stock: "ACTIVE 9/10"},
		"restocked by the shop": {imported: true, second: cancelled, stock: "ACTIVE 9/10"},
		"the unit stays held":   {second: ordered, stock: "ACTIVE 8/10"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t, func(settings *config.Config) { settings.Returns.Enabled = c.reselling })
			b := s.create("sku", 1)
			if c.imported {
				s.markImported()
			}
			buyers := s.sell(b[0], 2)
			s.cancel(buyers[0])
			s.cancel(buyers[1])
			again := saletest.NewPurchase(b[0], buyers[0].UserID, "again")
			s.must(again.Sell(s.ctx, s.db))
			s.exec(`UPDATE shop.stock SET sold = 1`)
			s.lose(b...)
			s.rebuild(rebuild.Rebuilt)
			if c.imported {
				s.must(s.sales.Change(s.ctx, b, lua.StateActive, "alice", "as advised"))
			}
			s.wantAnswer(buyers[0], cancelled)
			s.wantAnswer(buyers[1], c.second)
			s.wantAnswer(again, ordered)
			s.wantStock(c.stock, b...)

			s.exec(`SELECT shop.pay_order($1)`, "o-"+buyers[1].ID)
			s.work(daemon.JobReconcileDeep)
			s.wantAnswer(buyers[1], ordered)
			s.wantStock("ACTIVE 8/10", b...)
		})
	}
}

func TestAnOrderThatGetsNoUnitIsNotToldSoldOut(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	b := s.create("sku", 1)
	s.exec(`UPDATE shop.stock SET total = 11`)
	buyers := append(s.sell(b[0], 10), s.buyer(b[0]))
	saletest.BeyondQuota(t, s.db, func() { s.must(buyers[10].Sell(s.ctx, s.db)) })
	s.lose(b...)
	s.rebuild(rebuild.Rebuilt)
	wantAnswers := func(want map[string]int) {
		t.Helper()
		got := map[string]int{}
		for _, p := range buyers {
			got[s.answer(p)]++
		}
		if !maps.Equal(got, want) {
			t.Errorf("the buyers hear %v, want %v", got, want)
		}
	}
	wantAnswers(map[string]int{ordered: 10, reserved: 1})

	s.adjustment(b[0], 1)
	s.work(daemon.JobTransfer, daemon.JobReconcileDeep)
	wantAnswers(map[string]int{ordered: 11})
	s.wantStock("ACTIVE 0/11", b...)
}

func TestTheDaemonCompletesWhatOtherToolsHaveChanged(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	b := slices.Concat(s.create("resumed", 1), s.create("closed", 1), s.create("paused", 1), s.create("untouched", 1), s.create("blocked", 1))
	s.markImported()
	s.exec(`UPDATE shop.stock SET total = 4 WHERE sku_id = 'blocked'`)
	s.lose(b...)
	s.rebuild(rebuild.Blocked, rebuild.Rebuilt, rebuild.Rebuilt, rebuild.Rebuilt, rebuild.Rebuilt)
	s.must(s.redis.HSet(s.ctx, reservation.DefaultKeyspace.Meta(b[1]), "state", "CLOSED").Err())
	s.wantText(s.nextStep(), "sale close --activity "+s.activity+" --sku closed")
	s.must(s.redis.HSet(s.ctx, reservation.DefaultKeyspace.Meta(b[0]), "state", "ACTIVE").Err())
	s.must(s.Postgres.Registry.PauseScopes(s.ctx, b[2:3], pgstore.PauseOfSKU, "an older command", "wrong price"))
	s.wantText(s.nextStep(), "sale resume --activity "+s.activity+" --sku resumed")

	s.work(daemon.JobSales)
	for i, want := range []string{queued, notActive, notActive, busy, busy} {
		s.wantAnswer(s.buyer(b[i]), want)
	}
	s.wantCurrent("1")
}

func TestTheResumeRestoresTheNewestOpenedVersion(t *testing.T) {
	t.Parallel()
	for change, want := range map[string]string{
		`state = 'ACTIVE'`:                       "2",
		`state = 'PREPARED'`:                     "1",
		`state = 'CLOSED'`:                       "", // it may never have been on sale
		`starts_at = now() + interval '30 mins'`: "", // only the shop knows
	} {
		s := newShop(t)
		old, newer := s.create("sku", 1), s.createVersion("sku", 2, 1)
		s.markImported()
		s.exec(`UPDATE seckill.scope SET ` + change + ` WHERE activity_version = 2`)
		s.lose(slices.Concat(old, newer)...)
		_, err := s.run()
		s.must(err)
		err = s.sales.Change(s.ctx, old, lua.StateActive, "alice", "as advised")
		s.wantCurrent(want)
		if want == "" {
			s.wantText(err, "Set that key")
			s.wantAnswer(s.buyer(old[0]), busy)
			s.must(s.redis.Set(s.ctx, reservation.DefaultKeyspace.CurrentVersion(s.activity), 1, time.Hour).Err())
			err = s.sales.Change(s.ctx, old, lua.StateActive, "alice", "as advised")
			s.wantCurrent("1")
		}
		s.must(err)
		s.wantAnswer(s.buyer(old[0]), queued)
	}
}

// The shop prepares version 2, and its key survives the loss.
func TestAVersionKeyThatSurvivedIsRaisedOnlyByALaterVersionsResume(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	onSale, next, abandoned := s.create("sku", 1), s.createVersion("sku", 2, 1), s.createVersion("other", 2, 1)
	s.markImported()
	s.lose(slices.Concat(onSale, next, abandoned)...)
	s.must(s.redis.Set(s.ctx, reservation.DefaultKeyspace.CurrentVersion(s.activity), 1, time.Hour).Err())
	s.rebuild(rebuild.Rebuilt, rebuild.Rebuilt, rebuild.Rebuilt)
	s.must(s.sales.Change(s.ctx, abandoned, lua.StateClosed, "alice", "not needed"))
	s.must(s.sales.Change(s.ctx, onSale, lua.StateActive, "alice", "as advised"))
	s.wantCurrent("1")
	s.must(s.sales.Change(s.ctx, next, lua.StateActive, "alice", "it is on sale now"))
	s.wantCurrent("2")
}

func TestTheResumeDoesNotBringBackAVersionThatAnUnregisteredOneHasReplaced(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	b := s.create("sku", 1)
	s.markImported()
	s.must(s.redis.Set(s.ctx, reservation.DefaultKeyspace.CurrentVersion(s.activity), 2, time.Hour).Err())
	s.work(daemon.JobSales)
	s.lose(b...)
	s.work(daemon.JobSales)
	s.rebuild(rebuild.Rebuilt)
	s.wantText(s.sales.Change(s.ctx, b, lua.StateActive, "alice", "as advised"), "may have named version 2")
	s.wantCurrent("")
	s.wantAnswer(s.buyer(b[0]), busy)
}

// So it is when a Cluster master that held none of the buckets comes back empty.
func TestTheStatusReportsALostVersionKeyOfAnImportedSale(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.create("sku", 2)
	s.markImported()
	key := reservation.DefaultKeyspace.CurrentVersion(s.activity)
	for _, c := range []struct {
		name           string
		exists, advice bool
	}{
		{"the shop has never written it", false, false},
		{"it is there", true, false},
		{"it is lost", false, true},
		{"it is set as advised", true, false},
	} {
		s.must(s.redis.Del(s.ctx, key).Err())
		if c.exists {
			s.must(s.redis.Set(s.ctx, key, 1, time.Hour).Err())
		}
		s.work(daemon.JobSales)
		if step := s.nextStep(); strings.Contains(step, key) != c.advice {
			t.Errorf("%s: the status advises %s", c.name, step)
		}
	}
}

func TestTheDaemonCompletesASaleHoweverItWasPausedAndResumed(t *testing.T) {
	t.Parallel()
	for name, resume := range map[string][]any{
		"the tool writes the state":   {"state", "ACTIVE"},
		"the tool writes its end too": {"state", "ACTIVE", "ends_at_ms", time.Now().Add(time.Hour).UnixMilli()},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newShop(t)
			b := s.create("sku", 1)
			s.must(s.sales.Change(s.ctx, b, lua.StatePaused, "bob", "so the rebuild records no pause"))
			s.markImported()
			s.exec(`UPDATE shop.stock SET total = 4`)
			s.lose(b...)
			s.rebuild(rebuild.Blocked)
			s.wantAnswer(s.buyer(b[0]), busy)
			s.must(s.redis.HSet(s.ctx, reservation.DefaultKeyspace.Meta(b[0]), resume...).Err())
			s.work(daemon.JobSales)
			s.wantAnswer(s.buyer(b[0]), queued)
			s.wantCurrent("1")
		})
	}
}

func TestARebuildDoesNotBringBackAVersionThatTheShopHasReplaced(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	b := slices.Concat(s.create("sku", 1), s.createVersion("sku", 2, 1))
	s.exec(`UPDATE seckill.scope SET imported = true, owner_state = state WHERE activity_version = 2`)
	s.exec(`UPDATE seckill.scope_allocation SET current_since = NULL WHERE activity_version = 2`)
	s.lose(b...)
	s.rebuild(rebuild.Rebuilt, rebuild.Rebuilt)
	s.wantCurrent("2")
}

func TestALostSaleCanBePaused(t *testing.T) {
	t.Parallel()
	for _, imported := range []bool{false, true} {
		s := newShop(t)
		b := s.create("sku", 2)
		if imported {
			s.markImported()
		}
		winner := s.sell(b[0], 1)[0]
		s.lose(b[0])
		_, err := s.sales.Pause(s.ctx, sales.StateRequest{
			ActivityID: s.activity,
			Actor:      "bob", Reason: "wrong price",
		})
		s.must(err)
		plan := s.rebuild(rebuild.Rebuilt)
		s.wantText(plan.Versions[0].Detail, "wrong price")
		if notes := fmt.Sprint(plan.Notes); strings.Contains(notes, "resume") {
			t.Errorf("the rebuild advises to end an operator's pause: %s", notes)
		}
		s.wantStock("PAUSED 9/10, PAUSED 10/10", b...)
		s.wantAnswer(winner, ordered)
		s.wantAnswer(s.buyer(b[0]), notActive)
		s.wantConsistent()
	}
}
