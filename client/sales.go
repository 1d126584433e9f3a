package client

import (
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/seckill/reconciler/reservation"
)

type skuKey struct{ activityID, skuID string }

// saleState is what a gateway remembers of a SKU's current version.
type saleState struct {
	sale    Sale
	breaker breaker
	asked   atomic.Int64                 // time of the last request, in ns since the gateway's start
	scopes  []atomic.Pointer[scopeState] // by bucket, made when first met
}

// state returns the sale's state, creating it if needed. A new version replaces the old one, and its breaker too.
func (g *Gateway) state(s Sale) *saleState {
	key, now := skuKey{s.ActivityID, s.SKUID}, g.now()
	same := func(state *saleState) bool {
		return state != nil && state.sale.Version == s.Version && state.sale.Buckets == s.Buckets
	}
	g.mu.RLock()
	state := g.sales[key]
	g.mu.RUnlock()
	if same(state) && !state.idle(now) {
		state.seen(now)
		return state
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.forget(now)
	old := g.sales[key]
	if same(old) {
		return old
	}
	if old != nil {
		g.drop(old)
	}
	state = &saleState{sale: s, scopes: make([]atomic.Pointer[scopeState], max(s.Buckets, 1))}
	state.seen(now)
	g.sales[key] = state
	return state
}

// keepSale is how long an idle sale is remembered. A catalog may list past sales for ever.
const keepSale = 10 * time.Minute

// seen records a request. It writes once a second at most, to avoid contention.
func (s *saleState) seen(now time.Duration) {
	if now-time.Duration(s.asked.Load()) > time.Second {
		s.asked.Store(int64(now))
	}
}

func (s *saleState) idle(now time.Duration) bool { return now-time.Duration(s.asked.Load()) > keepSale }

// forget drops the idle sales. The caller holds the lock.
func (g *Gateway) forget(now time.Duration) {
	for _, s := range g.sales {
		if s.idle(now) {
			g.drop(s)
		}
	}
}

// drop forgets a sale and ends its subscriptions. The caller holds the lock.
func (g *Gateway) drop(s *saleState) {
	delete(g.sales, skuKey{s.sale.ActivityID, s.sale.SKUID})
	if g.notices == nil {
		return
	}
	for i := range s.scopes {
		if left := s.scopes[i].Load(); left != nil {
			g.notices.drop(left.scope)
		}
	}
}

// states lists the sales that are not idle.
func (g *Gateway) states() []*saleState {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.forget(g.now())
	return slices.Collect(maps.Values(g.sales))
}

func (g *Gateway) scopeState(sale *saleState, scope reservation.Scope) *scopeState {
	slot := &sale.scopes[scope.Bucket]
	if s := slot.Load(); s != nil {
		return s
	}
	if s := newScopeState(scope); slot.CompareAndSwap(nil, s) && g.notices != nil {
		g.notices.add(s)
	}
	return slot.Load()
}
