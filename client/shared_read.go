package client

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
)

var errReadBacklog = errors.New("not read: too many requests wait for a shared read, or it took too long; repeat the request")

// sharedReads runs one read at a time for each key, such as an activity. Callers that arrive meanwhile share the next one, so no
// answer is older than its caller.
type sharedReads[T any] struct {
	read  func(ctx context.Context, items ...T) // stores its results in the items
	limit int                                   // of the sizes in one read

	pace     *rate.Limiter // nil: reads follow each other at once
	capacity int           // of the callers that wait for one key; 0: any number

	linger func(callers int) time.Duration // how long the next read waits for more callers; may be nil

	mu      sync.Mutex
	waiting map[string][]*sharedRead[T] // has an entry while a read is running
}

type sharedRead[T any] struct {
	ctx       context.Context //nolint:containedctx // of the call that waits
	item      T
	size      int
	abandoned atomic.Bool
	done      chan struct{}
}

func newSharedReads[T any](limit int, read func(context.Context, ...T)) *sharedReads[T] {
	return &sharedReads[T]{read: read, limit: limit, waiting: map[string][]*sharedRead[T]{}}
}

// paced makes each read wait for the limiter, and turns callers away while so many are waiting.
func (s *sharedReads[T]) paced(pace *rate.Limiter, capacity int) *sharedReads[T] {
	s.pace, s.capacity = pace, capacity
	return s
}

// do returns when the item has been read. After an error the item may still be in use, and must not be touched.
func (s *sharedReads[T]) do(ctx context.Context, key string, item T, size int, wait time.Duration) error {
	r := &sharedRead[T]{ctx: ctx, item: item, size: size, done: make(chan struct{})}
	s.mu.Lock()
	queued, running := s.waiting[key]
	if s.capacity > 0 && len(queued) >= s.capacity {
		s.mu.Unlock()
		return errReadBacklog
	}
	s.waiting[key] = append(queued, r)
	s.mu.Unlock()
	if !running {
		go s.serve(key)
	}
	defer r.abandoned.Store(true)
	select {
	case <-r.done:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(wait):
		return errReadBacklog
	}
}

func (s *sharedReads[T]) serve(key string) {
	for {
		callers := s.callers(key)
		if callers == 0 {
			return
		}

		if s.linger != nil {
			time.Sleep(s.linger(callers))
		}
		if s.pace != nil {
			time.Sleep(s.pace.Reserve().Delay())
		}

		batch := s.next(key)
		if len(batch) == 0 {
			continue
		}
		items := make([]T, len(batch))
		for i, r := range batch {
			items[i] = r.item
		}
		s.read(context.WithoutCancel(batch[0].ctx), items...)
		for _, r := range batch {
			close(r.done)
		}
	}
}

// callers returns how many are queued. If none is, it marks the key as idle.
func (s *sharedReads[T]) callers(key string) int {
	s.mu.Lock()
	defer s.mu.Unlock()

	queued := len(s.waiting[key])
	if queued == 0 {
		delete(s.waiting, key)
	}

	return queued
}

// next takes the callers of one read out of the queue.
func (s *sharedReads[T]) next(key string) (batch []*sharedRead[T]) {
	s.mu.Lock()
	defer s.mu.Unlock()
	queued := s.waiting[key]
	for size := 0; len(queued) > 0 && size < s.limit; queued = queued[1:] {
		if r := queued[0]; !r.abandoned.Load() {
			batch = append(batch, r)
			size += r.size
		}
	}
	s.waiting[key] = queued
	return batch
}
