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
	Proxied     bool // a proxy answers for the brokers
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
			known, proxied, err := e.probeBroker(ctx, name, addr, merged.queues[name])
			mu.Lock()
			defer mu.Unlock()
			h.Brokers[name] = err
			h.GroupKnown, h.Proxied = h.GroupKnown || known, h.Proxied || proxied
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
	if h.Proxied || !exists || h.Err() != nil {
		return h, nil //nolint:nilerr // the error is part of the health that is returned
	}
	return h, e.watchPOP(ctx, merged.masters)
}

// probeBroker uses a connection of its own, because the cached ones belong to the running pass.
func (e *Evidence) probeBroker(ctx context.Context, name, addr string, queues int32) (knowsGroup, proxied bool, err error) {
	if addr == "" {
		return false, false, fmt.Errorf("broker %s has no master in the route", name)
	}
	peer := e.cfg.brokerPeer(name, addr)
	defer peer.Close()
	if _, proxied, err = e.settingsOf(ctx, peer); proxied {
		if _, err := peer.MaxOffset(ctx, e.cfg.Topic, 0); err != nil {
			return false, true, fmt.Errorf("broker %s, behind the proxy: %w", name, err)
		}
		return e.proxyKnowsGroup(ctx, peer, queues), true, nil
	}
	if err != nil && !remoting.IsDenied(err) {
		return false, false, fmt.Errorf("broker %s: %w", name, err)
	}
	groups, err := peer.Groups(ctx)
	if err != nil {
		return false, false, fmt.Errorf("broker %s: %w", name, err)
	}
	return groups[e.cfg.ConsumerGroup], false, nil
}

// proxyKnowsGroup reports whether the group has an offset or is online. A proxy lists no groups.
func (e *Evidence) proxyKnowsGroup(ctx context.Context, peer *remoting.Peer, queues int32) bool {
	for queue := range queues {
		_, found, err := peer.ConsumerOffset(ctx, e.cfg.ConsumerGroup, e.cfg.Topic, queue)
		if found {
			return true
		}
		if err != nil {
			break
		}
	}
	online, _ := peer.Consumers(ctx, e.cfg.ConsumerGroup) // `doctor` names a refusal
	return len(online.Connections) > 0
}
