package client

import "time"

const (
	// pollWait leaves a lookup time to read Redis and answer within a quarter of a second.
	pollWait = 200 * time.Millisecond
	// pollMemory is how long a batch says something about the next one.
	pollMemory = time.Second
	// probePause spaces the batches that only find out whether PostgreSQL has recovered.
	probePause = 100 * time.Millisecond

	// Spare reads earn 18 ms of the connection's time each second, and can save up 120 ms. That makes 1.2 seconds,
	// or 2%, in any minute.
	spareShare  = 0.018
	spareCredit = 120 * time.Millisecond
)

// pollOutlook is what a lookup can expect of the next batch.
type pollOutlook int

const (
	pollTimely    pollOutlook = iota
	pollLate                  // it would not end in time
	pollUnhealthy             // PostgreSQL has failed or is too slow, and only another batch can show that this is over
)

// pollHistory predicts whether waiting for a batch is worthwhile.
type pollHistory struct {
	began time.Time // of the running batch; zero if there is none
	ended time.Time

	failed       bool
	lastDuration time.Duration
	// usualDuration is the shorter of the last two, so that one stall turns nobody away afterwards.
	usualDuration time.Duration
}

func (h *pollHistory) begin() {
	if h.outdated() {
		*h = pollHistory{}
	}

	h.began = time.Now()
}

// end returns how long the batch took.
func (h *pollHistory) end(err error) time.Duration {
	took := time.Since(h.began)
	*h = pollHistory{ended: time.Now(), failed: err != nil, lastDuration: took, usualDuration: min(h.lastDuration, took)}

	return took
}

func (h *pollHistory) running() bool { return !h.began.IsZero() }

func (h *pollHistory) outdated() bool { return !h.running() && time.Since(h.ended) > pollMemory }

// stalled reports whether the last batch has failed, or the running one is overdue.
func (h *pollHistory) stalled() bool {
	return (h.failed && !h.outdated()) || (h.running() && time.Since(h.began) >= pollWait)
}

// outlook is for a lookup that can wait so long.
func (h *pollHistory) outlook(wait time.Duration) pollOutlook {
	switch {
	case h.outdated():
		return pollTimely
	case h.failed, h.usualDuration >= pollWait:
		return pollUnhealthy
	case !h.running():
		return pollTimely
	case time.Since(h.began) >= pollWait, 2*h.usualDuration-time.Since(h.began) >= wait: // the running batch, and its own
		return pollLate
	default:
		return pollTimely
	}
}

// spareBudget is the time that spare reads may still use. The zero value is full.
type spareBudget struct {
	used time.Duration
	at   time.Time
}

func (b *spareBudget) unpaid() time.Duration {
	earned := time.Duration(spareShare * float64(time.Since(b.at)))
	return max(b.used-earned, 0)
}

func (b *spareBudget) exhausted() bool { return b.unpaid() >= spareCredit }

// charge counts a stall only up to [pollWait], or one outage would stop the spare reads for minutes.
func (b *spareBudget) charge(took time.Duration) {
	*b = spareBudget{used: b.unpaid() + min(took, pollWait), at: time.Now()}
}
