package daemon

import (
	"context"
	"errors"
	"fmt"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/fencer"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/internal/schedule"
	"github.com/seckill/reconciler/scanner"
)

// Broker is all that the workers ask of RocketMQ.
type Broker interface {
	scanner.Sender
	fencer.Messages
}

// Intercept leads the jobs' calls to Redis through a hook, and their calls to RocketMQ
// to another broker. With [Daemon.Step] it lets package histories decide what happens
// when, to a daemon that is wired as in production. Call it before any job runs.
func (d *Daemon) Intercept(hook redis.Hook, broker Broker) {
	for _, clients := range []*redisstore.Clients{d.RedisClients(), d.comparing.RedisClients()} {
		clients.Mutating.AddHook(hook)
		clients.Reading.AddHook(hook)
	}
	d.dispatch.Sender, d.fencer.Messages = broker, broker
}

// Step runs one pass of a worker or of a comparison, without the schedule and the lease.
func (d *Daemon) Step(ctx context.Context, job string) (schedule.Result, error) {
	for _, c := range d.jobs() {
		if c.Name == job {
			return c.Run(ctx)
		}
	}
	return nil, fmt.Errorf("a single pass of job %q: %w", job, errors.ErrUnsupported)
}
