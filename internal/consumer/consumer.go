// Package consumer is the built-in order consumer. It passes each message to seckill.place_order, which makes every
// decision, and acknowledges the message once that call has committed.
package consumer

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/stores/rocketmq"
)

const (
	checkInterval = time.Second
	// offsetInterval is shorter than the library's five seconds, because the daemon's evidence waits for the offsets.
	offsetInterval = time.Second
	// offsetDelay gives the library time to advance an offset, which it does after the handler has returned.
	offsetDelay = 100 * time.Millisecond
	// stopTimeout limits the wait for running orders, and then the wait for the brokers.
	stopTimeout = 5 * time.Second
	// joinGrace is how long a new member may wait for its queues before that is logged.
	joinGrace = 5 * time.Second
)

type consumer struct {
	orders  *orders
	members []*rocketmq.Member
	status  *status
}

// Run consumes until ctx ends. It waits for services that are down, and fails if only an operator can help. It calls
// started once the first checks have found no such fault. The process must exit afterwards: see [rocketmq.Member].
func Run(ctx context.Context, settings config.Config, started func()) error {
	if err := settings.ValidateConsumer(); err != nil {
		return err
	}

	status := newStatus()
	if err := status.serve(ctx, settings.Consumer.MetricsListen); err != nil {
		return err
	}

	orders, err := newOrders(settings.Consumer, status)
	if err != nil {
		return err
	}
	defer orders.close()

	c := &consumer{orders: orders, members: rocketmq.NewMembers(settings.RocketMQ), status: status}
	if err := c.awaitServices(ctx, sync.OnceFunc(started)); err != nil || ctx.Err() != nil {
		return err
	}

	if err := c.join(ctx); err != nil {
		return err
	}

	go c.watch(ctx)

	<-ctx.Done()
	c.stop()

	return nil
}

func (c *consumer) awaitServices(ctx context.Context, started func()) error {
	for ctx.Err() == nil {
		err := c.orders.check(ctx)
		for _, member := range c.members {
			err = errors.Join(err, member.MayJoin(ctx, time.Now()))
		}

		if errors.Is(err, errSetup) || errors.Is(err, rocketmq.ErrUnsafeGroup) {
			return err
		}

		started()

		if err == nil || ctx.Err() != nil {
			break
		}

		c.status.report(err)
		sleep(ctx, checkInterval)
	}

	return nil //nolint:nilerr // A stop during the wait is no failure.
}

func (c *consumer) join(ctx context.Context) error {
	handle := func(body []byte) bool {
		committed := c.orders.place(ctx, body)
		if !committed && ctx.Err() != nil {
			select {} // Without an answer, the message is delivered again after the exit, and uses no retry.
		}

		return committed
	}

	for _, member := range c.members {
		if err := member.Join(handle); err != nil {
			return err
		}

		go func() {
			for sleep(ctx, offsetInterval) {
				member.StoreOffsets()
			}
		}()
	}

	return nil
}

func (c *consumer) watch(ctx context.Context) {
	quietUntil := time.Now().Add(joinGrace)

	for sleep(ctx, checkInterval) {
		err := cmp.Or(c.orders.check(ctx), c.orders.checkProgress())
		for _, member := range c.members {
			err = errors.Join(err, member.Check(ctx))
		}

		if err == nil {
			quietUntil = time.Time{}
		}

		if ctx.Err() == nil && time.Now().After(quietUntil) {
			c.status.report(err)
		}
	}
}

func (c *consumer) stop() {
	slog.Info("consumer is stopping")

	drained := finishes(c.orders.drain)

	time.Sleep(offsetDelay)

	stored := finishes(func() {
		for _, member := range c.members {
			member.StoreOffsets()
			member.Refresh()
		}
	})

	if !drained || !stored {
		slog.Warn("PostgreSQL or RocketMQ did not answer in time. Unfinished messages will be delivered again")
	}
}

// finishes reports whether work has ended within [stopTimeout].
func finishes(work func()) bool {
	running, done := context.WithCancel(context.Background())

	go func() {
		defer done()
		work()
	}()

	return !sleep(running, stopTimeout)
}

// sleep reports false if ctx has ended first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
