package rocketmq

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/seckill/reconciler/internal/stores/rocketmq/remoting"
)

var errNotJoined = errors.New("this consumer has not got its queues yet. If that lasts, create the group on every broker with `mqadmin updateSubGroup`")

// Check reports why the member cannot pull, which the library keeps to itself. If the brokers answer, it also lets the
// library catch up with them.
func (m *Member) Check(ctx context.Context) error {
	for _, topic := range m.pulledTopics() {
		err := m.checkTopic(ctx, topic)
		if errors.Is(err, errNotJoined) {
			m.Refresh()
		}

		if err != nil {
			return m.explain(topic, err)
		}
	}

	err := recentPullFailure()
	if err != nil {
		m.Refresh()
	}

	return err
}

func (m *Member) pulledTopics() []string { return append(m.subscription.topics(), m.cfg.retryTopic()) }

func (m *Member) checkTopic(ctx context.Context, topic string) error {
	route, err := m.route(ctx, topic)
	if errors.Is(err, errNoRoute) && topic == m.cfg.retryTopic() { // A heartbeat creates it.
		return errNotJoined
	}

	if err != nil {
		return err
	}

	readable := 0

	err = m.askBrokers(route, func(name string, broker *remoting.Peer) error {
		if route.readable[name] < route.writable[name] {
			return errors.New("some queues take messages but cannot be read: correct the topic's permission and queue counts with `mqadmin updateTopic`")
		}

		readable += int(route.readable[name])

		return m.checkMembership(ctx, name, broker)
	})
	if err != nil {
		return err
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	switch {
	case readable == 0:
		return errors.New("no queue can be read: allow reads with `mqadmin updateTopic`")
	case readable != m.knownQueues[topic]:
		return errNotJoined
	default:
		return nil
	}
}

// route falls back on the last route, as the library does: its pulls go on while the name servers are down, or have
// just restarted and know no broker yet.
func (m *Member) route(ctx context.Context, topic string) (topicRoute, error) {
	route, err := m.servers.route(ctx, topic)
	if err == nil {
		m.routes[topic] = route
	}

	if last, known := m.routes[topic]; known {
		return last, nil
	}

	return route, err
}

// checkMembership finds a broken connection too, because a broker then forgets the member.
func (m *Member) checkMembership(ctx context.Context, name string, broker *remoting.Peer) error {
	members, err := m.alikeMembers(ctx, broker)
	if err != nil {
		return err
	}

	for _, member := range members.Connections {
		if strings.HasSuffix(member.ClientID, "@"+m.instance) {
			return nil
		}
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	for _, topic := range m.pulledTopics() {
		delete(m.knownQueues, topic)

		if !slices.Contains(m.lostBrokers[topic], name) {
			m.lostBrokers[topic] = append(m.lostBrokers[topic], name)
		}
	}

	return errNotJoined
}

// askBrokers asks every master of the route, and joins the errors.
func (m *Member) askBrokers(route topicRoute, ask func(name string, broker *remoting.Peer) error) error {
	var errs []error

	for _, name := range slices.Sorted(maps.Keys(route.masters)) {
		addr := route.masters[name]
		if addr == "" {
			errs = append(errs, fmt.Errorf("broker %s has no master", name))
			continue
		}

		if m.brokers[addr] == nil {
			m.brokers[addr] = m.cfg.brokerPeer(name, addr)
		}

		if err := ask(name, m.brokers[addr]); err != nil {
			errs = append(errs, fmt.Errorf("broker %s: %w", name, err))
		}
	}

	return errors.Join(errs...)
}

func (m *Member) explain(topic string, err error) error {
	switch {
	case errors.Is(err, errNoRoute):
		err = errors.New("no running broker has this topic: start the brokers, or create it with `mqadmin updateTopic`")
	case remoting.IsDenied(err):
		err = fmt.Errorf("check rocketmq.access_key and secret_key, and grant that account Sub and Get on the topic and the group: %w", err)
	}

	return fmt.Errorf("group %s cannot pull topic %s: %w", m.cfg.ConsumerGroup, topic, err)
}
