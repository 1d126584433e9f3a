package redisstore

import (
	"context"
	"iter"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/reservation"
)

// Redis has one thread, so a purchase waits for every command ahead of it. During a rush of buyers, one round trip
// carries about as much work as one or two purchases.
const (
	rushChains = 2  // chains of effects
	rushScopes = 3  // for their snapshots or notes
	rushReads  = 8  // commands that read a reservation or a stock
	rushScan   = 64 // members of a scanned key
)

// portionPause lets Redis catch up. Portions that follow each other at once would take half of its time while they last.
const portionPause = time.Millisecond

// What is left after these times goes at once. Otherwise a node that hangs would cost one time-out for each portion.
const (
	writePortionsFor = 100 * time.Millisecond // a release must follow its checks closely
	readPortionsFor  = time.Second
)

// Buyers reports whether buyers are busy.
type Buyers interface {
	Rush(ctx context.Context) bool // may ask every node
	RushSeen() bool                // asks nobody
}

// YieldTo makes the store work in small portions during a rush. Call it before the store is in use.
func (s *Store) YieldTo(buyers Buyers) { s.buyers = buyers }

// portions divides the work during a rush, and leaves it whole otherwise. It does not look for a rush itself:
// a release must follow its checks without waiting for other nodes.
func portions[T any](buyers Buyers, work []T, size int, limit time.Duration) iter.Seq[[]T] {
	return func(yield func([]T) bool) {
		if buyers != nil && buyers.RushSeen() {
			for began := time.Now(); len(work) > size && time.Since(began) < limit; work = work[size:] {
				if !yield(work[:size]) {
					return
				}
				time.Sleep(portionPause)
			}
		}
		yield(work)
	}
}

// scopePages divides many scopes into pages, which each have their own time-out. In a rush a page is a portion.
func (s *Store) scopePages(scopes []reservation.Scope) iter.Seq[[]reservation.Scope] {
	return func(yield func([]reservation.Scope) bool) {
		for portion := range portions(s.buyers, scopes, rushScopes, readPortionsFor) {
			for page := range slices.Chunk(portion, scopesAtOnce) {
				if !yield(page) {
					return
				}
			}
		}
	}
}

// execInPortions is exec for a pipeline that grows with the number of reservations or scopes.
func (s *Store) execInPortions(ctx context.Context, pipe redis.Pipeliner) {
	for cmds := range portions(s.buyers, pipe.Cmds(), rushReads, readPortionsFor) {
		part := s.reading.Pipeline()
		_ = part.BatchProcess(ctx, cmds...) // only queues them
		s.exec(ctx, part)
	}
}
