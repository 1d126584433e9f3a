package worker

import (
	"sync"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// stalledAfter is the time without a new page from which a pass no longer keeps its ranges to itself.
const stalledAfter = 5 * time.Second

// Ranges are the parts of an index that one worker's running pass goes through. A second worker that would do the same
// work reads only what lies beyond them. It is safe for concurrent use, and nil is always empty.
type Ranges struct {
	mu     sync.Mutex
	until  map[reservation.Scope]int64
	readAt time.Time
}

// noteRead records that the pass has read a page of a range that ends at untilMS.
func (r *Ranges) noteRead(scope reservation.Scope, untilMS int64) {
	if r == nil {
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	if r.until == nil {
		r.until = map[reservation.Scope]int64{}
	}

	r.until[scope] = untilMS
	r.readAt = time.Now()
}

func (r *Ranges) endPass() {
	if r == nil {
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	r.until = nil
}

// beyond moves a cursor to the end of the scope's range, unless it is past that.
func (r *Ranges) beyond(scope reservation.Scope, c Cursor) Cursor {
	if r == nil {
		return c
	}

	r.mu.Lock()
	defer r.mu.Unlock()

	untilMS, taken := r.until[scope]
	if !taken || time.Since(r.readAt) > stalledAfter || (c.Started && c.Score > float64(untilMS)) {
		return c
	}

	return Cursor{Score: float64(untilMS + 1), Started: true}
}
