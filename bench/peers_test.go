package bench

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/hibiken/asynq"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/riverqueue/river"
	"github.com/riverqueue/river/riverdriver/riverpgxv5"
	"github.com/riverqueue/river/rivermigrate"

	"github.com/seckill/reconciler/reservation"
)

// A shop with a job queue enqueues one job for each reservation, which runs settleOne. Neither the enqueuing
// nor the start of the queue is timed.

const peerWorkers = 100

// jobClock times from the start of the first job to the end of the last.
type jobClock struct {
	began func() time.Time
	done  chan struct{}
}

func newJobClock(jobs int) jobClock {
	return jobClock{sync.OnceValue(time.Now), make(chan struct{}, jobs)}
}

func (c jobClock) run(job func()) error {
	c.began()
	job()
	c.done <- struct{}{}
	return nil
}

func (c jobClock) rate() float64 {
	for range cap(c.done) {
		<-c.done
	}
	return float64(cap(c.done)) / time.Since(c.began()).Seconds()
}

func (s *shop) withAsynq(scope reservation.Scope, ids []string) float64 {
	client := asynq.NewClientFromRedisClient(s.redis)
	for _, id := range ids {
		must(client.Enqueue(asynq.NewTask("settle", []byte(id))))
	}
	clock := newJobClock(len(ids))
	server := asynq.NewServer(asynq.RedisClientOpt{Addr: s.config.Redis.Addrs[0]},
		asynq.Config{Concurrency: peerWorkers, LogLevel: asynq.ErrorLevel, TaskCheckInterval: 10 * time.Millisecond})
	check(server.Start(asynq.HandlerFunc(func(ctx context.Context, task *asynq.Task) error {
		return clock.run(func() { s.settleOne(ctx, scope, string(task.Payload())) })
	})))
	defer server.Shutdown()
	return clock.rate()
}

type settleJob struct {
	ID string `json:"id"`
}

func (settleJob) Kind() string { return "settle" }

func (s *shop) withRiver(scope reservation.Scope, ids []string) float64 {
	settings := s.db.Config()
	clear(settings.ConnConfig.RuntimeParams)
	pool := must(pgxpool.NewWithConfig(s.ctx, settings)) // River must not wait for its jobs' connections
	defer pool.Close()
	driver, silent := riverpgxv5.New(pool), slog.New(slog.DiscardHandler)
	must(must(rivermigrate.New(driver, &rivermigrate.Config{Logger: silent})).Migrate(s.ctx, rivermigrate.DirectionUp, nil))
	must(pool.Exec(s.ctx, `TRUNCATE river_job`)) // the jobs of earlier turns must not slow this one down
	clock, workers := newJobClock(len(ids)), river.NewWorkers()
	river.AddWorker(workers, river.WorkFunc(func(ctx context.Context, job *river.Job[settleJob]) error {
		return clock.run(func() { s.settleOne(ctx, scope, job.Args.ID) })
	}))
	client := must(river.NewClient(driver, &river.Config{
		Queues: map[string]river.QueueConfig{river.QueueDefault: {MaxWorkers: peerWorkers}}, Workers: workers, Logger: silent,
		FetchCooldown: time.Millisecond, // the default would cap it at 1,000 jobs a second
	}))
	jobs := make([]river.InsertManyParams, len(ids))
	for i, id := range ids {
		jobs[i].Args = settleJob{id}
	}
	must(client.InsertManyFast(s.ctx, jobs))
	check(client.Start(s.ctx))
	defer func() { check(client.Stop(s.ctx)) }()
	return clock.rate()
}
