package daemon

import (
	"context"
	"log/slog"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/purge"
	"github.com/seckill/reconciler/internal/rocketmq"
	"github.com/seckill/reconciler/internal/schedule"
)

// JobPurge deletes what the settings no longer keep (protocol §4).
const JobPurge = "purge"

// purgeLimit bounds one run; what is left goes in the next.
const purgeLimit = time.Hour

// purging is the job that purges, unless the settings leave that to people.
func (d *Daemon) purging() []schedule.Job {
	if d.cfg.Purge.Schedule == "" {
		return nil
	}
	return []schedule.Job{{Name: JobPurge, Schedule: d.cfg.Purge.Schedule, Limit: purgeLimit, Run: d.purge}}
}

func (d *Daemon) purge(ctx context.Context) (schedule.Result, error) {
	policy := purge.PolicyOf(d.cfg)
	policy.Act = !d.mode.Observes(ctx)
	amounts, err := purge.Apply(ctx, d.Postgres, d.Redis, Brokers{Settings: d.cfg.RocketMQ, Store: d.Postgres}, policy, purge.By{Actor: actor, Reason: "purge.schedule"})
	result := schedule.Result{}
	for _, a := range amounts {
		result[string(a.Kind)] = int(a.Count)
	}
	return result, err
}

// Brokers are RocketMQ as a purge asks it: on connections of its own, so that a
// broker that hangs holds up no pass of the fencer.
type Brokers struct {
	Settings config.RocketMQ
	Store    *pgstore.Store // knows which brokers there should be
}

// OldestMessage is part of [purge.Brokers].
func (b Brokers) OldestMessage(ctx context.Context) (time.Duration, error) {
	mq := b.Settings
	evidence, err := rocketmq.NewEvidence(mq, queueRegistry{b.Store}, slog.Default())
	if err != nil {
		return 0, err
	}
	defer evidence.Close()
	return evidence.OldestMessage(ctx)
}
