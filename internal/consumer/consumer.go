// Package consumer is the built-in order consumer. It passes each message to seckill.place_order, which makes every
// decision, and acknowledges the message once that call has committed.
//
// consumer.go joins and leaves the groups. scheduler.go decides which message is called next. copies.go remembers the
// failed ones, and repeats.go finds room for them. orders.go makes a call, and waits out an outage. status.go reports.
// replace.go starts the process again after it has left.
package consumer

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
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
	// setupGrace lets a deployment drop and create the shop's function without the consumer leaving its groups.
	setupGrace = 15 * time.Second
)

// ErrMustLeave ends a consumer whose login, function or grant stays broken. As a member, it would keep its queues from
// its peers and pass for a working consumer. The caller must call [ReplaceProcess], and then run [Rejoin].
var ErrMustLeave = errors.New("the consumer must leave its group")

type consumer struct {
	orders    *orders
	scheduler *scheduler
	members   []*rocketmq.Member
	status    *status
}

// Run consumes until ctx ends. It waits for services that are down, and fails if only an operator can help. It calls
// started once the first checks have found no such fault. The process must exit afterwards: see [rocketmq.Member].
func Run(ctx context.Context, settings config.Config, started func()) error {
	return run(ctx, settings, started, errSetup, rocketmq.ErrUnsafeGroup)
}

// Rejoin is [Run] after [ErrMustLeave]. It also waits for the repair of the login, function or grant.
func Rejoin(ctx context.Context, settings config.Config, started func()) error {
	return run(ctx, settings, started, rocketmq.ErrUnsafeGroup)
}

// run ends at once if the first checks find one of the fatal errors.
func run(ctx context.Context, settings config.Config, started func(), fatal ...error) error {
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

	working, stopWorking := context.WithCancel(ctx)
	defer stopWorking()

	c := &consumer{
		orders: orders, scheduler: newScheduler(working, settings.Consumer.Connections, orders, status),
		members: rocketmq.NewMembers(settings.RocketMQ), status: status,
	}

	if err := c.awaitServices(ctx, sync.OnceFunc(started), fatal); err != nil || ctx.Err() != nil {
		return err
	}

	if err := c.join(working); err != nil {
		return err
	}

	go func() {
		c.watch(working)
		stopWorking()
	}()

	<-working.Done()
	c.stop()

	if ctx.Err() == nil {
		return ErrMustLeave
	}

	return nil
}

func (c *consumer) awaitServices(ctx context.Context, started func(), fatal []error) error {
	for ctx.Err() == nil {
		err := c.orders.check(ctx)
		for _, member := range c.members {
			err = errors.Join(err, member.MayJoin(ctx, time.Now()))
		}

		if slices.ContainsFunc(fatal, func(kind error) bool { return errors.Is(err, kind) }) {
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
	handle := func(body []byte, redelivered bool) bool { return <-c.scheduler.deliver(string(body), redelivered) }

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

// watch reports the consumer's health until ctx ends, or until the consumer must leave its groups.
func (c *consumer) watch(ctx context.Context) {
	quietUntil := time.Now().Add(joinGrace)

	var broken brokenSetup

	for sleep(ctx, checkInterval) {
		err := c.orders.check(ctx)
		if broken.lasts(err, c.status.commits.Load(), time.Now()) {
			slog.Error("consumer leaves its group, so that other instances get its queues. It rejoins after the repair; if you change its settings, restart it", "error", err)
			return
		}

		err = cmp.Or(err, c.scheduler.checkProgress(), c.status.checkFailures())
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

// brokenSetup times the checks that only an operator can make pass.
type brokenSetup struct {
	since   time.Time
	commits int64
}

// lasts reports whether the setup has been broken for [setupGrace], without a commit. An outage says nothing about the
// setup, so it neither counts as a failure nor ends the series.
func (b *brokenSetup) lasts(checked error, commits int64, now time.Time) bool {
	if checked == nil || commits != b.commits {
		*b = brokenSetup{commits: commits}
	}

	if !needsRepair(checked) {
		return false
	}

	if b.since.IsZero() {
		b.since = now
	}

	return now.Sub(b.since) >= setupGrace
}

func (c *consumer) stop() {
	slog.Info("consumer is stopping")

	drained := finishes(c.scheduler.drain)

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
