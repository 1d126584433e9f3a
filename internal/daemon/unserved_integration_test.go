//go:build integration

package daemon_test

import (
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/health/status"
	"github.com/seckill/reconciler/internal/worker"
)

func TestBuyersOfAGroupWithoutMembersCountBeforeTheirWaitIsUnusual(t *testing.T) {
	t.Parallel()

	s := newSale(t, stacktest.Shared(t))
	s.mustOrder(s.queued(3, 15*time.Second)[0]) // its consumer died before it committed the offset

	d := s.open()
	s.checksUntil(d, map[string]int{worker.WaitQueued: 2})
	s.firstLineSays(d, status.Bad, "No consumer of group")
}
