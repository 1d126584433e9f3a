package redisstore

import (
	"context"
	"iter"
	"time"

	"github.com/redis/go-redis/v9"
)

// Redis has one thread, so a purchase waits for every command ahead of it. During a rush of buyers, one round trip
// carries about as much work as one or two purchases.
const (
	rushChains    = 2  // chains of effects
	rushSnapshots = 3  // scopes
	rushReads     = 8  // commands that read a reservation or a stock
	rushScan      = 64 // members of a scanned key
)

// The pauses between portions. Without any, the daemon takes half of Redis's time while they last, and buyers queue.
const (
	portionPause = time.Millisecond // for reservations: there may be millions
	noPause      = 0                // for scopes: their readings are rare, and workers wait for them
)

// portionsFor bounds the delay: what is left after it goes at once. Otherwise a node that hangs would cost one
// time-out for each portion.
const portionsFor = 100 * time.Millisecond

// Buyers reports whether buyers are busy.
type Buyers interface {
	Rush(ctx context.Context) bool // may ask every node
	RushSeen() bool                // asks nobody
}

// YieldTo makes the store work in small portions during a rush. Call it before the store is in use.
func (s *Store) YieldTo(buyers Buyers) { s.buyers = buyers }

// portions divides the work during a rush, and leaves it whole otherwise. It does not look for a rush itself:
// a release must follow its checks without waiting for other nodes.
func portions[T any](buyers Buyers, work []T, size int, pause time.Duration) iter.Seq[[]T] {
	return func(yield func([]T) bool) {
		if buyers != nil && buyers.RushSeen() {
			for began := time.Now(); len(work) > size && time.Since(began) < portionsFor; work = work[size:] {
				if !yield(work[:size]) {
					return
				}
				time.Sleep(pause)
			}
		}
		yield(work)
	}
}

// execInPortions is exec for a pipeline that grows with the number of reservations or scopes.
func (s *Store) execInPortions(ctx context.Context, pipe redis.Pipeliner, pause time.Duration) {
	for cmds := range portions(s.buyers, pipe.Cmds(), rushReads, pause) {
		part := s.reading.Pipeline()
		_ = part.BatchProcess(ctx, cmds...) // only queues them
		s.exec(ctx, part)
	}
}
