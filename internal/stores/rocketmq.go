package stores

import (
	"context"
	"log/slog"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/stores/pgstore"
	"github.com/seckill/reconciler/internal/stores/rocketmq"
)

func (s *Stores) openRocketMQ() (err error) {
	if s.Sender, err = rocketmq.NewOrderSender(s.settings.RocketMQ, s.Permit, s.log); err != nil {
		return err
	}
	s.Evidence, err = rocketmq.NewRoutedEvidence(s.settings.RocketMQ, queueRegistry{s.Postgres}, s.log)
	return err
}

// Brokers asks RocketMQ on new connections each time, so that a broker that hangs
// holds up no pass of the fencer.
type Brokers struct {
	Settings config.RocketMQ
	Store    *pgstore.Store // knows which brokers there should be
}

// OldestMessage returns the age of the oldest order message on any broker.
func (b Brokers) OldestMessage(ctx context.Context) (time.Duration, error) {
	evidence, err := rocketmq.NewRoutedEvidence(b.Settings, queueRegistry{b.Store}, slog.Default())
	if err != nil {
		return 0, err
	}
	defer evidence.Close()
	return evidence.OldestMessage(ctx)
}

// queueRegistry keeps the queues that were ever seen in PostgreSQL.
type queueRegistry struct{ store *pgstore.Store }

// Record is part of [rocketmq.QueueRegistry].
func (q queueRegistry) Record(ctx context.Context, queues []rocketmq.ExpectedQueue) error {
	seen := make([]pgstore.ExpectedQueue, len(queues))
	for i, k := range queues {
		seen[i] = pgstore.ExpectedQueue{Broker: k.Broker, Topic: k.Topic, Queues: int(k.Queues)}
	}
	return q.store.RecordQueues(ctx, seen)
}

// Forgotten is part of [rocketmq.QueueRegistry].
func (q queueRegistry) Forgotten(ctx context.Context) ([]string, error) {
	return q.store.ForgottenBrokers(ctx)
}

// Expected is part of [rocketmq.QueueRegistry].
func (q queueRegistry) Expected(ctx context.Context, topic string) ([]rocketmq.ExpectedQueue, error) {
	all, err := q.store.ExpectedQueues(ctx)
	if err != nil {
		return nil, err
	}
	var expected []rocketmq.ExpectedQueue
	for _, k := range all {
		if k.Topic == topic {
			expected = append(expected, rocketmq.ExpectedQueue{Broker: k.Broker, Topic: k.Topic, Queues: int32(k.Queues)}) //nolint:gosec // a count of queues
		}
	}
	return expected, nil
}
