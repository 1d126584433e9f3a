package client

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// A local sold-out hint lasts at most TTL·(1+hintSpread) plus one re-check: half a second.
const (
	defaultHintTTL = 300 * time.Millisecond
	maxHintTTL     = 300 * time.Millisecond
	hintSpread     = 1.0 / 3 // so that gateways do not ask all at once
	hintRecheck    = 100 * time.Millisecond
)

// hint remembers briefly that a scope is sold out, to keep the crowd off Redis. Only a fresh SOLD_OUT from the script
// or the retry check renews it.
type hint struct {
	// until is the expiry in ns since the gateway's start, or 0. The lowest bit is set during a re-check.
	until atomic.Int64
	since atomic.Int64  // when it was first set; renewals do not count
	epoch atomic.Uint64 // counts notices of units that came free
}

// verdict is what the hint means for a request.
type verdict int

const (
	ask      verdict = iota // no hint: ask Redis
	recheck                 // the hint has expired: this request asks Redis on behalf of all
	rejected                // sold out, as far as is known here
)

// poll decides about a request. When the hint expires, one request re-checks it in Redis. The others are still
// rejected for hintRecheck.
func (m *hint) poll(now time.Duration) verdict {
	until := m.until.Load()
	switch {
	case !activeAt(until, now):
		return ask
	case int64(now) >= until && until&1 == 0 && m.until.CompareAndSwap(until, until|1):
		return recheck
	default:
		return rejected
	}
}

func activeAt(until int64, now time.Duration) bool {
	return until != 0 && int64(now) < until+int64(hintRecheck)
}

// active reports whether the hint may turn a request away.
func (m *hint) active(now time.Duration) bool { return activeAt(m.until.Load(), now) }

// unexpired reports whether the hint is set and needs no re-check yet.
func (m *hint) unexpired(now time.Duration) bool { return int64(now) < m.until.Load() }

// set starts the hint, or renews it, unless units came free since epoch.
func (m *hint) set(now, ttl time.Duration, epoch uint64) {
	if m.epoch.Load() != epoch {
		return
	}
	spread := 1 + hintSpread*(2*rand.Float64()-1) //nolint:gosec // a spread, not a secret
	if !m.active(now) {
		m.since.Store(int64(now))
	}
	m.until.Store((int64(now) + int64(float64(ttl)*spread)) &^ 1)
}

// clear ends the hint and returns how long it was active, or 0.
func (m *hint) clear(now time.Duration) time.Duration {
	if !activeAt(m.until.Swap(0), now) {
		return 0
	}
	return now - time.Duration(m.since.Load())
}

// onNotice handles a notice from a scope's channel.
func (g *Gateway) onNotice(s *scopeState, payload string) {
	switch payload {
	case reservation.NoticeAvailable:
		s.hint.epoch.Add(1)
		g.clearStaleHint(s, "notice")
	case reservation.NoticeSoldOut:
		s.hint.set(g.now(), g.o.SoldOutTTL, s.hint.epoch.Load())
	}
}

// clearStaleHint ends a hint because units are available again.
func (g *Gateway) clearStaleHint(s *scopeState, by string) {
	if stood := s.hint.clear(g.now()); stood > 0 {
		g.metrics.falseSoldOut.Inc()
		g.metrics.invalidation.WithLabelValues(by).Observe(stood.Seconds())
	}
}

// updateHint keeps the local hint in step with what Redis replied.
func (g *Gateway) updateHint(t *try, r lua.ReserveReply) {
	if g.notices == nil || r.Replay { // a replay says nothing about the stock now
		return
	}
	switch {
	case r.Code == lua.ReserveSoldOut:
		t.scope.hint.set(g.now(), g.o.SoldOutTTL, t.epoch)
	case r.Code == lua.ReserveAccepted && r.Remaining == 0:
		t.scope.hint.set(g.now(), g.o.SoldOutTTL, t.epoch)
		g.notices.publish(t.answer.Scope, reservation.NoticeSoldOut)
	case r.Code == lua.ReserveAccepted && t.poll == recheck:
		g.clearStaleHint(t.scope, "recheck")
	}
}

// notices exchanges sold-out and available notices over Pub/Sub. A lost notice only lets a hint run to its
// expiry.
type notices struct {
	rdb      redis.UniversalClient
	keys     reservation.Keyspace
	o        Options
	onNotice func(s *scopeState, payload string)
	failure  *warning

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
	n.failure = newWarning(o.Logger, "other gateways were not told of a sold-out bucket, and find out from Redis instead: check Redis, and the gateway's permission to publish")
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

// publish notifies the other gateways in the background.
func (n *notices) publish(scope reservation.Scope, payload string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closed {
		return
	}
	n.wg.Go(func() {
		ctx, cancel := context.WithTimeout(n.ctx, n.o.Timeout)
		defer cancel()
		n.failure.report(ctx, n.rdb.Publish(ctx, n.keys.Events(scope), payload).Err())
	})
}
