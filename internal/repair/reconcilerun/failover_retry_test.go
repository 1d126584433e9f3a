package reconcilerun_test

import (
	"context"
	"fmt"
	"os"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seckill/reconciler/internal/dev/devstack/faultproxy"
	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
	"github.com/seckill/reconciler/internal/dev/devstack/stacktest"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/repair/reconcilerun"
)

// movingPool leads to the master "old", and after movesAt to the master "new".
type movingPool struct{ movesAt time.Time }

func (p movingPool) AddressesOf(context.Context, redisstore.NodeIdentities) map[int64]string {
	if time.Now().After(p.movesAt) {
		return map[int64]string{0: "new"}
	}

	return map[int64]string{0: "old"}
}

// replyError is an error that a server has sent.
type replyError string

func (r replyError) Error() string { return string(r) }
func (replyError) RedisError()     {}

func TestOnlyAnAttemptThatCanSucceedIsRepeated(t *testing.T) {
	const (
		soon  = 10 * time.Millisecond
		never = time.Hour
	)

	for name, c := range map[string]struct {
		movesAfter time.Duration
		failures   map[string]error // by master
		attempts   int
	}{
		"a healthy master":           {never, nil, 1},
		"a dead master":              {never, map[string]error{"old": syscall.ECONNREFUSED}, 3},
		"a dead master is replaced":  {soon, map[string]error{"old": syscall.ECONNREFUSED}, 2},
		"a hung master":              {never, map[string]error{"old": os.ErrDeadlineExceeded}, 1},
		"a hung master is replaced":  {soon, map[string]error{"old": context.DeadlineExceeded}, 2},
		"its successor hangs too":    {soon, map[string]error{"old": os.ErrDeadlineExceeded, "new": os.ErrDeadlineExceeded}, 2},
		"a login lacks a permission": {soon, map[string]error{"old": replyError("NOPERM no permissions")}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				pool := movingPool{time.Now().Add(c.movesAfter)}
				attempts := 0

				reconcilerun.RetryAfterFailover(t.Context(), pool, nil, func() error {
					attempts++
					if err := c.failures[pool.AddressesOf(t.Context(), nil)[0]]; err != nil {
						return fmt.Errorf("ask Redis: %w", err)
					}

					return nil
				})

				if attempts != c.attempts {
					t.Errorf("%d attempts, want %d", attempts, c.attempts)
				}
			})
		})
	}
}

func TestAHungRedisIsAskedOnce(t *testing.T) {
	t.Parallel()

	proxy, err := faultproxy.Start(stacktest.Shared(t).Redis().Addr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(proxy.Close)

	store, _ := saletest.Store(t, saletest.Redis(proxy.Addr()), 50*time.Millisecond)
	proxy.Set(faultproxy.Faults{Stall: true})

	nodes := redisstore.NodeIdentities{0: "any"}
	attempts := 0

	reconcilerun.RetryAfterFailover(t.Context(), store, nodes, func() error {
		attempts++
		_, err = store.IdentifyNodes(t.Context(), nodes)

		return err
	})

	if attempts != 1 || err == nil {
		t.Errorf("%d attempts, of which the last ends with %v", attempts, err)
	}
}
