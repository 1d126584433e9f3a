package gateway

import (
	"maps"
	"net/http"
	"sync"
	"time"
)

// health is a snapshot of an instance. It holds no secret and no user id.
type health struct {
	callCounts

	redis, postgres, broker storeHealth
	certificateExpiry       time.Time // zero without TLS
}

// health asks no store.
func (s *Service) health() health {
	return health{
		callCounts:        s.metrics.calls.snapshot(),
		redis:             s.backend.redisStatus.current(),
		postgres:          s.backend.postgresStatus.current(),
		broker:            s.backend.brokerStatus.current(),
		certificateExpiry: s.certificateExpiry(),
	}
}

// callCounts run from the instance's start. They leave out health checks.
type callCounts struct {
	purchases, lookups map[string]int64 // the answers with status 200, by code
	pages              int64            // the answers for product pages
	refusedCalls       map[string]int64 // all other calls, by their code or the reason why they reached no handler
	refusedPages       map[string]int64 // those of them that were for product pages
	refusedConnections int64
}

// callCounter counts what callers have heard. The metrics of package client lack the calls that never reach it.
type callCounter struct {
	mu     sync.Mutex
	counts callCounts
}

func newCallCounter() *callCounter {
	return &callCounter{counts: callCounts{purchases: map[string]int64{}, lookups: map[string]int64{}, refusedCalls: map[string]int64{}, refusedPages: map[string]int64{}}}
}

func (c *callCounter) responded(r route, status int, code string) {
	c.mu.Lock()
	defer c.mu.Unlock()

	switch {
	case r == routeOther: // Only a backend's call counts: see [Service.unknownRoute].
	case status != http.StatusOK:
		c.counts.refusedCalls[code]++
		if r == routeAvailability {
			c.counts.refusedPages[code]++
		}
	case r == routeReserve:
		countAnswer(c.counts.purchases, code)
	case r == routeLookup:
		countAnswer(c.counts.lookups, code)
	default:
		c.counts.pages++
	}
}

// countAnswer bounds the map, because a code can be any status that another program has stored in Redis.
func countAnswer(counts map[string]int64, code string) {
	const maxCodes = 32

	if len(counts) >= maxCodes && counts[code] == 0 {
		code = "OTHER"
	}

	counts[code]++
}

func (c *callCounter) refusedCall(code string) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.counts.refusedCalls[code]++
}

func (c *callCounter) refusedConnection() {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.counts.refusedConnections++
}

func (c *callCounter) snapshot() callCounts {
	c.mu.Lock()
	defer c.mu.Unlock()

	counts := c.counts
	counts.purchases = maps.Clone(counts.purchases)
	counts.lookups = maps.Clone(counts.lookups)
	counts.refusedCalls = maps.Clone(counts.refusedCalls)
	counts.refusedPages = maps.Clone(counts.refusedPages)

	return counts
}
