package stores

import (
	"context"
	"errors"
	"sync"

	"github.com/seckill/reconciler/internal/stores/pgstore"
)

// Answer reports whether a service answers.
type Answer struct {
	Service string // as people call it
	Err     error  // why not
}

// Answers pings all services at once. It waits until they answer or ctx ends.
func (s *Stores) Answers(ctx context.Context) []Answer {
	answers := []Answer{{Service: "Redis"}, {Service: "PostgreSQL"}, {Service: "RocketMQ"}}
	var asking sync.WaitGroup
	for i, ask := range []func(context.Context) error{s.PingRedis, s.Postgres.Ping, s.PingRocketMQ} {
		asking.Go(func() { answers[i].Err = ask(ctx) })
	}
	asking.Wait()
	// The brokers' ping writes to PostgreSQL. If that fails, it is not their fault.
	if mq := &answers[2]; errors.Is(mq.Err, pgstore.ErrUnavailable) {
		mq.Err = nil
	}
	return answers
}

// PingRocketMQ checks that name servers and brokers answer, and records the queues that it sees.
func (s *Stores) PingRocketMQ(ctx context.Context) error {
	health, err := s.Evidence.Probe(ctx)
	return errors.Join(err, health.Err())
}
