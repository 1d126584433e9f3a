package client

import (
	"sync"
	"time"
)

// readBudget is a token bucket for reads that find nothing. Unlike x/time/rate, it can refund tokens after their use.
type readBudget struct {
	burst, perSecond float64

	mu     sync.Mutex
	tokens float64
	at     time.Time
}

func newReadBudget(burst, perSecond float64) *readBudget {
	return &readBudget{burst: burst, perSecond: perSecond, tokens: burst, at: time.Now()}
}

// take reports whether the budget has covered the reads.
func (b *readBudget) take(reads int) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refill()
	if b.tokens < float64(reads) {
		return false
	}
	b.tokens -= float64(reads)
	return true
}

func (b *readBudget) refund(reads int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.tokens += float64(reads)
}

func (b *readBudget) spent() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refill()
	return b.tokens < 1
}

func (b *readBudget) refill() {
	now := time.Now()
	b.tokens = min(b.tokens+now.Sub(b.at).Seconds()*b.perSecond, b.burst)
	b.at = now
}
