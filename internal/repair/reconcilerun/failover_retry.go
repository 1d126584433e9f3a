package reconcilerun

import (
	"context"
	"maps"
	"time"

	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/schedule"
)

const (
	attemptsAfterFailover = 3
	pauseAfterFailover    = 250 * time.Millisecond
)

// Pool says where its connections to Redis nodes lead. *[redisstore.Store] implements it.
type Pool interface {
	AddressesOf(ctx context.Context, nodes redisstore.NodeIdentities) map[int64]string
}

// RetryAfterFailover repeats a failed attempt on the nodes, for as long as that can help. Just after a failover, a pool
// may still lead to the old master, and the first failed call makes the pool look for the new one.
//
// A timeout is repeated only if the pool has found another master, because a node that hangs would cost another timeout.
func RetryAfterFailover(ctx context.Context, pool Pool, nodes redisstore.NodeIdentities, attempt func() error) {
	for made := 1; ; made++ {
		asked := pool.AddressesOf(ctx, nodes)

		err := attempt()
		if err == nil || made == attemptsAfterFailover || redisstore.Withheld(err) {
			return
		}

		if !schedule.Sleep(ctx, time.Duration(made)*pauseAfterFailover) {
			return
		}
		if redisstore.TimedOut(err) && maps.Equal(asked, pool.AddressesOf(ctx, nodes)) {
			return
		}
	}
}
