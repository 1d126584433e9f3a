package reconcilerun

import (
	"context"
	"time"

	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/schedule"
)

const (
	attemptsAfterFailover = 3
	pauseAfterFailover    = 250 * time.Millisecond
)

// RetryAfterFailover repeats a failed attempt, for as long as that can help. Just after a failover, a pool
// may still lead to the old master, and the first failed call makes the pool look for the new one.
//
// A timeout is repeated only once, because a node that hangs costs another timeout each time.
func RetryAfterFailover(ctx context.Context, attempt func() error) {
	hasTimedOut := false

	for made := 1; ; made++ {
		err := attempt()
		hangs := hasTimedOut && redisstore.TimedOut(err)

		if err == nil || hangs || made == attemptsAfterFailover || redisstore.Withheld(err) {
			return
		}

		hasTimedOut = redisstore.TimedOut(err)

		if !schedule.Sleep(ctx, time.Duration(made)*pauseAfterFailover) {
			return
		}
	}
}
