package rocketmq

import (
	"context"
	"errors"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/seckill/reconciler/internal/config"
	workers "github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/stores/rocketmq/remoting"
)

// Groups is [Evidence.Group] of each pair of topic and group.
func (e *RoutedEvidence) Groups(ctx context.Context) []workers.Group {
	groups := make([]workers.Group, len(e.readers))
	var asking sync.WaitGroup
	for i, reader := range e.readers {
		asking.Go(func() { groups[i] = reader.Group(ctx) })
	}
	asking.Wait()
	return groups
}

// GroupOf is the place of an activity's group in [RoutedEvidence.Groups].
func (e *RoutedEvidence) GroupOf(activityID string) int {
	return slices.Index(e.readers, e.routes[e.settings.RouteOf(activityID)].reader)
}

// Group reads how far the consumer group has got. That costs a few requests for each queue, however long the backlog
// is. It proves nothing about a single message, and does not wait for a running pass.
func (e *Evidence) Group(ctx context.Context) workers.Group {
	r := &groupReading{
		e: e, cfg: e.cfg, unpassed: map[queueKey]remoting.QueueRange{},
		Group: workers.Group{Name: e.cfg.ConsumerGroup, Topic: e.cfg.Topic, Opaque: e.knownAsOpaque(ctx)},
	}
	r.Awaits = r.awaits
	if r.Unread = r.read(ctx, e.servers); r.Unread == "" && !r.known {
		r.Unread, r.Absent = UnknownGroup, true
	}
	if r.Online == 0 && (r.Opaque && !r.proxied || r.unlisted) { // the clients of a proxy are known only to it
		r.Online = -1
	}
	return r.Group
}

// knownAsOpaque reports whether the settings, or a sign of POP that was noted, say that an offset is no acknowledgement.
func (e *Evidence) knownAsOpaque(ctx context.Context) bool {
	if protocol := e.cfg.ConsumerProtocol; protocol == config.ProtocolPop || protocol == config.ProtocolProbe {
		return true
	}
	noted, _ := e.registry.Group(ctx, e.cfg.Topic, e.cfg.ConsumerGroup) // without it, the signs of now are left
	return noted.POPSign != "" && e.cfg.ConsumerProtocol != config.ProtocolPull
}

type groupReading struct {
	workers.Group

	e        *Evidence
	cfg      setup
	mu       sync.Mutex
	known    bool // a broker knows the group, or does not say
	unlisted bool // a broker does not list its consumers
	proxied  bool // a proxy answers, which lists its own clients
	unpassed map[queueKey]remoting.QueueRange
}

func (r *groupReading) awaits(position string) (awaits, known bool) {
	p, err := ParsePosition(position)
	open, known := r.unpassed[queueKey{p.Broker, r.Topic, p.Queue}]
	return p.Offset >= open.Min && p.Offset < open.Max, known && err == nil
}

// read returns the cause if something could not be read.
func (r *groupReading) read(ctx context.Context, servers *nameServers) string {
	route, err := servers.route(ctx, r.Topic)
	switch {
	case errors.Is(err, errNoRoute):
		return UnknownNoRoute
	case remoting.IsDenied(err):
		return UnknownRefused
	case err != nil:
		return UnknownNameServers
	}
	var brokers errgroup.Group
	for name, addr := range route.masters {
		brokers.Go(func() error {
			if addr == "" {
				return errReplica
			}
			peer := r.cfg.brokerPeer(name, addr)
			defer peer.Close()
			return r.readBroker(ctx, peer, name, route.queues[name])
		})
	}
	if err := brokers.Wait(); err != nil {
		return problemOf("", err).cause
	}
	for _, topic := range r.cfg.popRetryTopics() {
		if !r.Opaque {
			_, err := servers.route(ctx, topic)
			r.Opaque = err == nil
		}
	}
	return ""
}

func (r *groupReading) readBroker(ctx context.Context, peer *remoting.Peer, broker string, queues int32) error {
	var reading errgroup.Group
	reading.SetLimit(confirmsAtOnce)
	for queue := range queues {
		reading.Go(func() error { return r.readQueue(ctx, peer, queueKey{broker, r.Topic, queue}) })
	}
	if err := reading.Wait(); err != nil {
		return err
	}
	// The rest only adds detail, and an account may lack the right to it.
	online, onlineErr := peer.Consumers(ctx, r.Name)
	pop := ""
	settings, proxied, err := r.e.settingsOf(ctx, peer)
	if err == nil && !proxied {
		pop, _, _ = popSign(ctx, peer, r.cfg, settings)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.proxied = r.proxied || proxied
	r.Online, r.unlisted, r.Opaque = max(r.Online, len(online.Connections)), r.unlisted || onlineErr != nil, r.Opaque || r.proxied || pop != ""
	if r.known = r.known || r.Passed > 0 || r.Online > 0 || proxied; !r.known { // 4.9 has the offset 0 for any group
		groups, err := peer.Groups(ctx)
		r.known = err != nil || groups[r.Name]
	}
	return nil
}

func (r *groupReading) readQueue(ctx context.Context, peer *remoting.Peer, key queueKey) error {
	passed, _, err := peer.ConsumerOffset(ctx, r.Name, key.topic, key.queue)
	if err != nil {
		return err
	}
	open := remoting.QueueRange{Min: passed}
	if open.Max, err = peer.MaxOffset(ctx, key.topic, key.queue); err != nil {
		return err
	}
	var oldest remoting.Record
	if open.Min < open.Max {
		kept, err := peer.MinOffset(ctx, key.topic, key.queue)
		if open.Min = max(open.Min, kept); err == nil && open.Min < open.Max {
			oldest, err = queueReader{peer: peer, topic: key.topic, queue: key.queue}.record(ctx, open.Min)
		}
		if err != nil {
			return err
		}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.unpassed[key] = open
	r.Passed, r.Lag = r.Passed+passed, r.Lag+max(open.Max-open.Min, 0)
	if oldest.StoreMS > 0 && (r.OldestMS == 0 || oldest.StoreMS < r.OldestMS) {
		r.OldestMS = oldest.StoreMS
	}
	return nil
}
