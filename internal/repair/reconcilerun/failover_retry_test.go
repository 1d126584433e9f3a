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

// replyError is an error that a server has sent.
type replyError string

func (r replyError) Error() string { return string(r) }
func (replyError) RedisError()     {}

func TestOnlyAnAttemptThatCanSucceedIsRepeated(t *testing.T) {
	refused := syscall.ECONNREFUSED
	hung := os.ErrDeadlineExceeded

	for name, c := range map[string]struct {
		results  [3]error
		attempts int
	}{
		"a healthy master":           {[3]error{}, 1},
		"a dead master":              {[3]error{refused, refused, refused}, 3},
		"a dead master is replaced":  {[3]error{refused}, 2},
		"a hung master":              {[3]error{hung, hung, hung}, 2},
		"a hung master is replaced":  {[3]error{context.DeadlineExceeded}, 2},
		"its successor is starting":  {[3]error{hung, refused}, 3},
		"a login lacks a permission": {[3]error{replyError("NOPERM no permissions")}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				attempts := 0

				reconcilerun.RetryAfterFailover(t.Context(), func() error {
					attempts++
					if err := c.results[attempts-1]; err != nil {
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

func TestAHungRedisIsAskedOnlyTwice(t *testing.T) {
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

	reconcilerun.RetryAfterFailover(t.Context(), func() error {
		attempts++
		_, err = store.IdentifyNodes(t.Context(), nodes)

		return err
	})

	if attempts != 2 || err == nil {
		t.Errorf("%d attempts, of which the last ends with %v", attempts, err)
	}
}
