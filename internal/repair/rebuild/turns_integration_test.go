//go:build integration

package rebuild_test

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/pgauthority"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/repair/approval"
	"github.com/seckill/reconciler/internal/repair/rebuild"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

type backlogs func(activityID string) worker.Group

func (b backlogs) Backlog(_ context.Context, activityID string) worker.Group { return b(activityID) }

func TestActivitiesShareTheirWaitsAndSellingOnesComeFirst(t *testing.T) {
	t.Parallel()
	s := newShop(t, func(c *config.Config) { c.Fencer.Settle = 300 * time.Millisecond })
	upcoming, behind, selling := s.activity+"-a", s.activity+"-b", s.activity+"-c"
	all := []string{upcoming, behind, selling}
	for _, s.activity = range all {
		s.lose(s.create("sku", 1)...)
	}
	s.exec(`UPDATE seckill.scope SET starts_at = now() + interval '30 mins' WHERE activity_id = $1`, upcoming)
	var order []string
	s.SetConsumers(backlogs(func(id string) worker.Group {
		if id == behind && len(order) < 2 {
			return worker.Group{Online: 1, Lag: 1, OldestMS: 1}
		}
		return worker.Group{Online: 1}
	}))
	settles := 0
	s.Progress = func(p rebuild.Progress) {
		if strings.Contains(p.Detail.EN, "no order has arrived") {
			settles++
		}
	}
	for s.activity = range s.InTurn(s.ctx, all) {
		before := settles
		if s.rebuild(rebuild.Rebuilt); settles != before {
			t.Errorf("%s has waited again in its turn", s.activity)
		}
		order = append(order, s.activity)
	}
	if want := []string{selling, upcoming, behind}; !slices.Equal(order, want) || settles != len(all) {
		t.Errorf("the order is %v after %d waits, want %v after one each", order, settles, want)
	}
}

func TestABacklogThatReturnsBeforeTheTurnStopsTheRebuild(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.Patience = time.Nanosecond
	all := []string{s.activity + "-a", s.activity + "-b"}
	for _, s.activity = range all {
		s.lose(s.create("sku", 1)...)
	}
	for s.activity = range s.InTurn(s.ctx, all) {
		s.backlog = func() worker.Group { return worker.Group{Online: 1, Lag: 2, OldestMS: 1} }
		_, err := s.run()
		s.wantText(err, "backlog of 2")
	}
}

func TestTheRebuildComesBeforeTheHaltsOfAChangedPostgres(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	b := slices.Concat(s.create("a", 1), s.create("b", 1))
	for _, scope := range b {
		s.must(s.Postgres.ReportTasks(s.ctx, []reservation.TaskReport{{Kind: reservation.TaskReleaseStorm, Scope: scope.Tag(), Cause: pgauthority.NotRefenced, Count: 1}}))
	}
	s.lose(b...)
	const resolve = "task resolve --kind release_storm --cause not_refenced --activity "
	if todo := s.nextStep(); !strings.Contains(todo[:max(strings.Index(todo, resolve), 0)], "--kind config_missing") {
		t.Errorf("the rebuild does not come first: %s", todo)
	}
	s.rebuild(rebuild.Rebuilt, rebuild.Rebuilt)
	s.wantText(s.nextStep(), resolve+s.activity)
	halts, err := s.Postgres.Tasks.List(s.ctx, pgstore.TaskFilter{States: pgstore.Unresolved})
	s.must(err)
	for _, halt := range halts {
		s.must(approval.Group{Decision: approval.Resolve, ActivityID: s.activity}.Excludes(halt))
		s.wantText(approval.Group{Decision: approval.Resolve}.Excludes(halt), "--activity")
	}
}
