package client

import (
	"sync"
	"time"
)

const (
	// pollWait leaves a lookup time to read Redis and answer within a quarter of a second.
	pollWait = 200 * time.Millisecond

	// pollQueryInterval allows at most 20 queries in any second, although a batch may have two.
	pollQueryInterval = time.Second / 18

	// A batch is charged three times its duration, so batches of 78 ms start every 234 ms and use a third of one
	// connection's time. The credit lets a few slow ones pass without a pause.
	pollCostFactor = 3
	pollCredit     = time.Second
	// maxBudgetPause bounds how long lookups go without PostgreSQL once it has recovered.
	maxBudgetPause = time.Second

	// pollMemory is how long after its pause a batch says something about the next one.
	pollMemory = time.Second
)

// pollOutlook is what a lookup can expect of the next batch.
type pollOutlook int

const (
	pollTimely    pollOutlook = iota
	pollLate                  // the running batch or the budget delays it too long
	pollUnhealthy             // PostgreSQL has failed or is too slow, and only another batch can show that this is over
)

// pollBudget paces the batches of [pollReads], and predicts whether waiting for one is worthwhile.
type pollBudget struct {
	mu        sync.Mutex
	began     time.Time // of the running batch; zero if there is none
	nextStart time.Time
	paidUntil time.Time // when the charges so far are paid off

	failed       bool
	lastDuration time.Duration
	// usualDuration is the shorter of the last two, so that one stall turns nobody away afterwards.
	usualDuration time.Duration
}

// pause is how long the next batch must wait.
func (b *pollBudget) pause() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()

	return time.Until(b.nextStart)
}

func (b *pollBudget) begin() {
	b.mu.Lock()
	defer b.mu.Unlock()

	if b.outdated() {
		b.failed = false
		b.lastDuration = 0
		b.usualDuration = 0
	}

	b.began = time.Now()
	if b.paidUntil.Before(b.began) {
		b.paidUntil = b.began
	}

	b.nextStart = b.startAfter(1, b.usualDuration) // an estimate until the batch ends
}

func (b *pollBudget) end(queries int, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()

	took := time.Since(b.began)
	b.nextStart = b.startAfter(queries, took)
	b.paidUntil = b.began.Add(b.debt(took))
	b.began = time.Time{}

	b.failed = err != nil
	b.usualDuration = min(b.lastDuration, took)
	b.lastDuration = took
}

// debt is what is unpaid, counted from the running batch's start, if that batch takes so long.
func (b *pollBudget) debt(took time.Duration) time.Duration {
	charged := b.paidUntil.Sub(b.began) + pollCostFactor*took

	return min(charged, took+maxBudgetPause+pollCredit)
}

// startAfter is when a batch may follow the running one.
func (b *pollBudget) startAfter(queries int, took time.Duration) time.Time {
	byCount := time.Duration(queries) * pollQueryInterval
	byTime := b.debt(took) - pollCredit

	return b.began.Add(max(took, byCount, byTime))
}

func (b *pollBudget) outdated() bool { return time.Since(b.nextStart) > pollMemory }

// outlook is for a lookup that can wait so long.
func (b *pollBudget) outlook(wait time.Duration) pollOutlook {
	b.mu.Lock()
	defer b.mu.Unlock()

	switch running := !b.began.IsZero(); {
	case running && time.Since(b.began) >= pollWait:
		return pollLate
	case b.outdated():
		return pollTimely
	case b.failed, b.usualDuration >= pollWait:
		return pollUnhealthy
	case time.Until(b.nextStart)+b.usualDuration >= wait:
		return pollLate
	default:
		return pollTimely
	}
}
