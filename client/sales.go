package client

import (
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/seckill/reconciler/reservation"
)

type skuKey struct{ activityID, skuID string }

// saleState is what a gateway keeps of the version of a SKU that is on sale, while
// it is asked for.
type saleState struct {
	sale    Sale
	breaker breaker
	asked   atomic.Int64                 // when last, in ns since the gateway's start
	scopes  []atomic.Pointer[scopeState] // by bucket, made when first met
}

// state finds or makes what is kept of a sale. A new version of a SKU takes the
// old one's place.
func (g *Gateway) state(s Sale) *saleState {
	key, now := skuKey{s.ActivityID, s.SKUID}, g.now()
	same := func(state *saleState) bool {
		return state != nil && state.sale.Version == s.Version && state.sale.Buckets == s.Buckets
	}
	g.mu.RLock()
	state := g.sales[key]
	g.mu.RUnlock()
	if same(state) && !state.past(now) {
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

// keepSale is how long a sale is remembered that nobody asks for any more.
const keepSale = 10 * time.Minute

// seen notes that the sale is asked for, once a second: every request comes here.
func (s *saleState) seen(now time.Duration) {
	if now-time.Duration(s.asked.Load()) > time.Second {
		s.asked.Store(int64(now))
	}
}

func (s *saleState) past(now time.Duration) bool { return now-time.Duration(s.asked.Load()) > keepSale }

// forget drops the sales that are past. The caller holds the lock.
func (g *Gateway) forget(now time.Duration) {
	for _, s := range g.sales {
		if s.past(now) {
			g.drop(s)
		}
	}
}

// drop ends what is kept of a sale, its subscriptions too. The caller holds the lock.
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

// states are the sales that go on.
func (g *Gateway) states() []*saleState {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.forget(g.now())
	return slices.Collect(maps.Values(g.sales))
}

// scopeState finds or makes what is kept of a bucket.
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
