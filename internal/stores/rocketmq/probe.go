package rocketmq

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/seckill/reconciler/internal/probe"
	"github.com/seckill/reconciler/internal/stores/rocketmq/remoting"
)

// Health is what [Evidence.Probe] found.
type Health struct {
	NameServers map[string]error // by address; nil: it answers
	Brokers     map[string]error // by broker name, those in the topic's route; nil: it answers
	Gone        []string         // brokers that had the topic, are out of its route and were not forgotten
	Topic       string           // the order topic; of several, one that does not exist
	TopicExists bool
	GroupKnown  bool // some broker knows the consumer group
	Queues      int32
}

// Err returns nil if a name server has the topic's route and every broker in it answers. Gone brokers do not
// count: the others keep serving, and a new daemon must be able to become ready.
func (h Health) Err() error {
	var errs []error
	for _, addr := range slices.Sorted(maps.Keys(h.NameServers)) {
		errs = append(errs, h.NameServers[addr])
	}
	if h.answered() {
		errs = errs[:0] // one is enough
		if !h.TopicExists {
			errs = append(errs, fmt.Errorf("the order topic has no route: create %s, or correct rocketmq.topic or rocketmq.routes", h.Topic))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(h.Brokers)) {
		errs = append(errs, h.Brokers[name])
	}
	return errors.Join(errs...)
}

func (h Health) answered() bool { return probe.RocketMQ{NameServers: h.NameServers}.Answers() }

// Probe checks that name servers and brokers answer. It records the queues that it sees, so that a broker that
// vanishes before the first sweep is noticed. It does not wait for a running pass.
func (e *Evidence) Probe(ctx context.Context) (Health, error) {
	merged, exists, servers := e.servers.survey(ctx, e.cfg.Topic)
	h := Health{NameServers: servers, Topic: e.cfg.Topic, TopicExists: exists, Brokers: make(map[string]error)}
	var mu sync.Mutex
	var asking sync.WaitGroup

	var seen []ExpectedQueue
	for name, addr := range merged.masters {
		asking.Go(func() {
			known, err := e.probeBroker(ctx, name, addr)
			mu.Lock()
			defer mu.Unlock()
			h.Brokers[name] = err
			h.GroupKnown = h.GroupKnown || known
			h.Queues += merged.queues[name]
			if n := merged.queues[name]; n > 0 {
				seen = append(seen, ExpectedQueue{Broker: name, Topic: e.cfg.Topic, Queues: n})
			}
		})
	}
	asking.Wait()
	if len(seen) > 0 {
		if err := e.registry.Record(ctx, seen); err != nil {
			return h, fmt.Errorf("record the queues of %s: %w", e.cfg.Topic, err)
		}
	}
	if !h.answered() {
		return h, nil // nobody says which brokers there are
	}
	expected, err := e.registry.Expected(ctx, e.cfg.Topic)
	if err != nil {
		return h, fmt.Errorf("read the expected queues of %s: %w", e.cfg.Topic, err)
	}
	for _, queue := range expected {
		if _, there := merged.masters[queue.Broker]; !there {
			h.Gone = append(h.Gone, queue.Broker)
		}
	}
	return h, nil
}

// probeBroker uses a connection of its own, because the cached ones belong to the running pass.
func (e *Evidence) probeBroker(ctx context.Context, name, addr string) (knowsGroup bool, err error) {
	if addr == "" {
		return false, fmt.Errorf("broker %s has no master in the route", name)
	}
	peer := remoting.NewPeer(addr, e.cfg.peerOptions())
	defer peer.Close()
	if _, err := masterSettings(ctx, peer); err != nil && !remoting.IsDenied(err) {
		return false, fmt.Errorf("broker %s: %w", name, err)
	}
	groups, err := peer.Groups(ctx)
	if err != nil {
		return false, fmt.Errorf("broker %s: %w", name, err)
	}
	return groups[e.cfg.ConsumerGroup], nil
}
