package stores

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/stores/rocketmq/remoting"
)

// ErrNoNameServer means that nothing is known about any broker.
var ErrNoNameServer = errors.New("no name server answers")

// Forgetting is a person's request to give up a broker.
type Forgetting struct {
	Broker, Actor, Reason string
	Force                 bool // also if the broker was never seen, or no name server answers
	LostQueues            bool // the broker may answer: only queues that it had are gone
}

// Forget gives up a broker, unless that looks like a mistake.
func (b Brokers) Forget(ctx context.Context, f Forgetting) error {
	queues, err := b.Store.ExpectedQueues(ctx)
	if err != nil {
		return err
	}
	known, err := b.Store.ForgottenBrokers(ctx)
	if err != nil {
		return err
	}
	topics := []string{b.Settings.Topic}
	for _, q := range queues {
		if !slices.Contains(known, q.Broker) {
			known = append(known, q.Broker)
		}
		if q.Broker == f.Broker && !slices.Contains(topics, q.Topic) {
			topics = append(topics, q.Topic)
		}
	}
	if !f.Force && !slices.Contains(known, f.Broker) {
		return fmt.Errorf("no broker %q was ever seen (known: %s). If `reconciler show reservation` names exactly this one as missing, add --force",
			f.Broker, cmp.Or(strings.Join(known, ", "), "none"))
	}
	if err := b.mustBeGone(ctx, f, topics); err != nil {
		return err
	}
	return b.Store.ForgetBroker(ctx, f.Broker, f.Actor, f.Reason)
}

// mustBeGone looks for the broker in the route of every topic that it had, so that a
// mistyped rocketmq.topic does not make it look gone.
func (b Brokers) mustBeGone(ctx context.Context, f Forgetting, topics []string) error {
	for _, topic := range topics {
		settings := b.Settings
		settings.Topic = topic
		found, err := ExamineRocketMQ(ctx, settings)
		if err != nil || !found.Answers() && f.Force {
			return err
		}
		if !found.Answers() {
			return fmt.Errorf("%w, so broker %s may well be running: see `reconciler doctor`. If you know that it is gone for good, add --force", ErrNoNameServer, f.Broker)
		}
		for _, broker := range found.Brokers {
			if broker.Name != f.Broker {
				continue
			}
			if answers := broker.Err == nil || remoting.IsDenied(broker.Err); answers && !f.LostQueues {
				return fmt.Errorf("broker %s answers at %s, so it is not forgotten: its messages can still become orders. "+
					"`reconciler doctor` says what is wrong. If queues of it were removed for good, add --lost-queues", f.Broker, broker.Addr)
			}
			return nil
		}
	}
	return nil
}
