package daemon

import (
	"context"
	"sync"
	"time"

	"github.com/seckill/reconciler/internal/daemon/notify"
	"github.com/seckill/reconciler/internal/inspect"
	"github.com/seckill/reconciler/internal/texts"
)

// newWebhook returns nil if none is set.
func (d *Daemon) newWebhook() *notify.Webhook {
	if d.cfg.Notify.Webhook.URL == "" {
		return nil
	}
	return notify.NewWebhook(notify.WebhookOptions{
		Settings: d.cfg.Notify.Webhook, Language: texts.Language(d.cfg.Language), Tasks: d.comparing.Postgres.Tasks,
		Log: d.log, Delivered: d.metrics.WebhookAnswered,
	})
}

// newCaller names the installation at startup, so that its alerts keep their labels while PostgreSQL is down.
func (d *Daemon) newCaller(ctx context.Context) (_ *notify.Caller, err error) {
	c := d.cfg
	if notify.NeedsInstallation(c) {
		if c.Notify.Alertmanager.Installation, err = notify.DefaultInstallation(ctx, c, d.Postgres); err != nil {
			return nil, err
		}
	}
	return notify.NewCaller(notify.CallerOptions{
		Config: c, Read: d.Headline, OnDuty: d.heldLast.Load, Log: d.log, Answered: d.metrics.CallAnswered,
	}), nil
}

// startCalls runs the caller apart from the lease, which is lost just when a call is needed most: without PostgreSQL.
func (d *Daemon) startCalls(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	if d.caller != nil {
		running.Go(func() { d.caller.Run(ctx) })
	}
	return func() {
		cancel()
		running.Wait()
	}
}

// headlinePatience is how long each step of [Daemon.Headline] waits for a service.
const headlinePatience = 10 * time.Second

// Headline reads the headline of the whole installation. A service that is away is part of the answer.
func (d *Daemon) Headline(ctx context.Context) inspect.Headline {
	from := inspect.Sources{Redis: d.Redis, Config: d.cfg}
	asking, cancel := context.WithTimeout(ctx, headlinePatience)
	defer cancel()
	var asked sync.WaitGroup
	asked.Go(func() { from.RocketMQErr = d.rocketMQErr(asking) })
	scopes, _, err := d.Monitor.LiveScopes(asking)
	if from.Scopes, from.PostgresErr = scopes, err; err == nil {
		from.Postgres, from.Mode = d.Postgres, d.Mode(asking)
	}
	from.Snapshots = d.Monitor.Snapshots(ctx, scopes, headlinePatience)
	asked.Wait()

	judging, cancel := context.WithTimeout(ctx, headlinePatience)
	defer cancel()
	return inspect.ReadHeadline(judging, from)
}

// RocketMQErr says why RocketMQ does not answer, if so.
func (d *Daemon) RocketMQErr(ctx context.Context) error { return d.rocketMQErr(ctx) }

func (d *Daemon) probeRocketMQ(ctx context.Context) error {
	health, _ := d.Evidence.Probe(ctx) // its error is about PostgreSQL
	return health.Err()
}
