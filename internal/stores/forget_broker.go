package stores

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/stores/rocketmq/remoting"
)

// Forgetting is a person's request to give up a broker.
type Forgetting struct {
	Broker, Actor, Reason string
	LostQueues            bool // the broker may answer: only queues that it had are gone
}

// Forget gives up a broker, unless it answers. What looks like a slip is put to confirm first,
// whose error ends the call.
func (b Brokers) Forget(ctx context.Context, f Forgetting, confirm func(slips []string) error) error {
	queues, err := b.Store.ExpectedQueues(ctx)
	if err != nil {
		return err
	}
	known, err := b.Store.ForgottenBrokers(ctx)
	if err != nil {
		return err
	}
	topics := b.Settings.Topics()
	for _, q := range queues {
		if !slices.Contains(known, q.Broker) {
			known = append(known, q.Broker)
		}
		if q.Broker == f.Broker && !slices.Contains(topics, q.Topic) {
			topics = append(topics, q.Topic)
		}
	}
	var slips []string
	if !slices.Contains(known, f.Broker) {
		slips = append(slips, fmt.Sprintf("no broker %q was ever seen (known: %s): forgetting it helps only if `reconciler show reservation` names exactly this one as missing",
			f.Broker, cmp.Or(strings.Join(known, ", "), "none")))
	}
	asked, err := b.mustBeGone(ctx, f, topics)
	if err != nil {
		return err
	}
	if !asked {
		slips = append(slips, fmt.Sprintf("no name server answers, so broker %s may well be running, and buyers whose messages wait there could lose their units: "+
			"see `reconciler doctor`. Once the broker is seen again, it is expected again", f.Broker))
	}
	if err := confirm(slips); err != nil {
		return err
	}
	return b.Store.ForgetBroker(ctx, f.Broker, f.Actor, f.Reason)
}

// mustBeGone looks for the broker in the route of every topic that it had, so that a
// mistyped rocketmq.topic does not make it look gone. asked is false if no name server answers.
func (b Brokers) mustBeGone(ctx context.Context, f Forgetting, topics []string) (asked bool, err error) {
	for _, topic := range topics {
		settings := b.Settings
		settings.Topic = topic
		found, err := ExamineRocketMQ(ctx, settings)
		if err != nil || !found.Answers() {
			return false, err
		}
		for _, broker := range found.Brokers {
			if broker.Name != f.Broker {
				continue
			}
			if answers := broker.Err == nil || remoting.IsDenied(broker.Err); answers && !f.LostQueues {
				return true, fmt.Errorf("broker %s answers at %s, so it is not forgotten: its messages can still become orders. "+
					"`reconciler doctor` says what is wrong. If queues of it were removed for good, add --lost-queues", f.Broker, broker.Addr)
			}
			return true, nil
		}
	}
	return true, nil
}
