package console_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/reservation"
)

// lostShop has lost both buckets of its sale. It returns the path of one of their tasks.
func lostShop(t *testing.T) (s *shop, task string) {
	t.Helper()
	s = newShop(t, func(c *config.Config) { c.Fencer.Settle = time.Millisecond })
	for _, scope := range s.spec.Scopes() {
		s.redis.Del(t.Context(), reservation.DefaultKeyspace.Meta(scope), reservation.DefaultKeyspace.Stock(scope))
		task = fmt.Sprint("/tasks/", s.ask(scope, "config_missing", "redis_lost_it"))
	}
	return s, task
}

func (s *shop) wantRebuilt() {
	s.t.Helper()
	if s.count(`seckill.audit_log WHERE action = 'rebuild_ended'`) != 2 || s.count(`seckill.manual_task WHERE state = 'open'`) != 0 {
		s.t.Error("one approval has not rebuilt both buckets and resolved their tasks")
	}
}
