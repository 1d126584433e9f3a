//go:build integration

package rebuild_test

import (
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/rebuild"
	"github.com/seckill/reconciler/internal/worker"
)

func TestDiscardingTheSurvivingKeysAllowsARebuild(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	b := s.create("sku", 2)
	s.transfer(b[0], b[1], 2)
	winner, neighbour, unsent := s.sell(b[0], 3)[0], s.sell(b[1], 1)[0], s.buyer(b[0])
	unsent.Reserve(t, s.scripts, time.Hour)
	for _, evicted := range [][]string{{b[0].StockKey()}, {b[0].MetaKey()}, {b[0].MetaKey(), b[0].StockKey()}} {
		s.redis.Del(s.ctx, evicted...)
		s.DiscardKeys = false
		s.wantText(s.rebuild(rebuild.Refused).Versions[0].Detail, "--activity "+s.activity+` --reason "why" --discard-keys`)
		s.DiscardKeys = true
		s.rebuild(rebuild.Rebuilt)
		s.wantStock("ACTIVE 5/8, ACTIVE 11/12", b...)
		s.wantAnswer(winner, ordered)
		s.wantAnswer(neighbour, queued) // its stored result has survived
		s.wantConsistent()
	}
	s.wantRows(3, `seckill.audit_log WHERE action = 'rebuild_keys_discarded'`)
}

func TestIgnoringTheBacklogIsAudited(t *testing.T) {
	t.Parallel()
	s := newShop(t)
	s.Patience = time.Nanosecond
	s.lose(s.create("sku", 1)...)
	s.backlog = func() worker.Group { return worker.Group{Lag: 3, OldestMS: 1} }
	_, err := s.run()
	s.wantText(err, "--ignore-backlog")

	s.IgnoreBacklog = true
	s.backlog = func() worker.Group { return worker.Group{Unread: "broker_missing"} }
	_, err = s.run()
	s.wantText(err, "broker_missing")

	s.backlog = func() worker.Group { return worker.Group{Lag: 3, OldestMS: 1} }
	s.rebuild(rebuild.Rebuilt)
	s.wantRows(1, `seckill.audit_log WHERE action = 'rebuild_backlog_ignored' AND actor = 'alice' AND detail ->> 'backlog' = '3'`)
}
