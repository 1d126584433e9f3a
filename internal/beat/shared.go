package beat

import (
	"context"
	"sync"
	"time"
)

// Shared lets jobs that run together make one reading between them. The zero value is ready for use.
type Shared[T any] struct {
	once sync.Once
	turn chan struct{} // a lock that a caller can stop waiting for

	value T
	err   error
	ended time.Time
}

// Get returns the reading that is under way, or that ended less than maxAge ago. Otherwise it calls read.
// Readings never overlap. One that its caller's context cut short is given to nobody else.
func (s *Shared[T]) Get(ctx context.Context, maxAge time.Duration, read func(context.Context) (T, error)) (value T, err error) {
	oldest := time.Now().Add(-maxAge)
	s.once.Do(func() { s.turn = make(chan struct{}, 1) })
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return value, ctx.Err()
	}
	if s.ended.After(oldest) {
		return s.value, s.err
	}
	value, err = read(ctx)
	// A connection may notice the deadline before the context does.
	if deadline, limited := ctx.Deadline(); ctx.Err() == nil && (!limited || time.Now().Before(deadline)) {
		s.value, s.err, s.ended = value, err, time.Now()
	}
	return value, err
}
