package client

import (
	"context"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/reservation"
)

// notices exchanges sold-out and available notices over Pub/Sub. A lost notice only lets a hint run to its
// expiry.
type notices struct {
	rdb      redis.UniversalClient
	keys     reservation.Keyspace
	o        Options
	onNotice func(s *scopeState, payload string)

	ctx    context.Context //nolint:containedctx // the life of the background work
	cancel context.CancelFunc
	wg     sync.WaitGroup
	wake   chan struct{}

	mu     sync.Mutex
	wanted map[string]*scopeState // by channel
	closed bool
}

func newNotices(rdb redis.UniversalClient, o Options, onNotice func(*scopeState, string)) *notices {
	n := &notices{rdb: rdb, keys: reservation.Keyspace(o.KeyPrefix), o: o, onNotice: onNotice, wake: make(chan struct{}, 1), wanted: map[string]*scopeState{}}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.wg.Go(n.listen)
	return n
}

func (n *notices) close() {
	n.mu.Lock()
	n.closed = true
	n.mu.Unlock()
	n.cancel()
	n.wg.Wait()
}

func (n *notices) add(s *scopeState)            { n.want(n.keys.Events(s.scope), s) }
func (n *notices) drop(scope reservation.Scope) { n.want(n.keys.Events(scope), nil) }

func (n *notices) want(channel string, s *scopeState) {
	n.mu.Lock()
	if s == nil {
		delete(n.wanted, channel)
	} else {
		n.wanted[channel] = s
	}
	n.mu.Unlock()
	select {
	case n.wake <- struct{}{}:
	default: // it is awake
	}
}

// subscriptionLife is how long one connection is listened to. After a switch by name the old server may live on, and
// nobody publishes there.
const subscriptionLife = 50 * time.Second

func (n *notices) listen() {
	for n.ctx.Err() == nil {
		n.listenUntil(time.After(subscriptionLife))
	}
}

// listenUntil keeps the subscriptions current and delivers notices. go-redis reconnects and resubscribes by itself.
func (n *notices) listenUntil(end <-chan time.Time) {
	pubsub := n.rdb.Subscribe(n.ctx)
	defer func() { _ = pubsub.Close() }()
	subscribed := map[string]bool{}
	var messages <-chan *redis.Message // nil until there is a subscription
	follow := func() {
		n.follow(pubsub, subscribed)
		if messages == nil && len(subscribed) > 0 {
			messages = pubsub.Channel()
		}
	}
	follow()
	for {
		select {
		case <-n.ctx.Done():
			return
		case <-end:
			return
		case <-n.wake:
			follow()
		case m := <-messages:
			if m == nil { // the caller has closed the client
				n.cancel()
				return
			}
			n.mu.Lock()
			s := n.wanted[m.Channel]
			n.mu.Unlock()
			if s != nil {
				n.onNotice(s, m.Payload)
			}
		}
	}
}

// follow subscribes to what is new and unsubscribes from what is not wanted any more.
func (n *notices) follow(pubsub *redis.PubSub, subscribed map[string]bool) {
	var fresh, gone []string
	n.mu.Lock()
	for channel := range n.wanted {
		if !subscribed[channel] {
			subscribed[channel] = true
			fresh = append(fresh, channel)
		}
	}
	for channel := range subscribed {
		if n.wanted[channel] == nil {
			delete(subscribed, channel)
			gone = append(gone, channel)
		}
	}
	n.mu.Unlock()
	// Only the connection can fail here, and the library reconnects by itself.
	if len(fresh) > 0 {
		_ = pubsub.Subscribe(n.ctx, fresh...)
	}
	if len(gone) > 0 {
		_ = pubsub.Unsubscribe(n.ctx, gone...)
	}
}

// publish notifies the other gateways in the background, ignoring errors.
func (n *notices) publish(scope reservation.Scope, payload string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		return
	}
	n.wg.Go(func() {
		ctx, cancel := context.WithTimeout(n.ctx, n.o.Timeout)
		defer cancel()
		_ = n.rdb.Publish(ctx, n.keys.Events(scope), payload).Err()
	})
}
