package client_test

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/client"
)

func TestConsumerStartsWhileRedisIsDown(t *testing.T) {
	t.Parallel()
	everyTarget(t, func(t *testing.T, target string) {
		t.Helper()
		s := shopOn(t, target, 4, 10)
		r, m := s.sent("ann")
		var up atomic.Bool
		var err error
		s.c, err = client.OpenConsumer(&redis.UniversalOptions{
			Addrs: s.addrs[:1], ReadTimeout: patient,
			Dialer: func(ctx context.Context, network, addr string) (net.Conn, error) {
				if !up.Load() {
					return nil, syscall.ECONNREFUSED
				}
				return s.wire.dial(ctx, network, addr)
			},
		}, client.ConsumerOptions{Timeout: patient})
		s.must(err)
		if claim, err := s.order(m, "o-1"); err != nil || !claim.Won {
			t.Errorf("the order: %+v, %v", claim, err)
		}
		if err := s.c.MarkOrderCreated(t.Context(), m, "o-1"); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("while Redis is down: %v", err)
		}
		up.Store(true)
		s.must(s.c.MarkOrderCreated(t.Context(), m, "o-1"))
		if got := s.status(r); got != "ORDER_CREATED" {
			t.Errorf("after the mark: %s", got)
		}
		s.must(s.c.Close())
		if err := s.c.MarkOrderCreated(t.Context(), m, "o-1"); !errors.Is(err, redis.ErrClosed) {
			t.Errorf("after Close: %v", err)
		}
	})
}
