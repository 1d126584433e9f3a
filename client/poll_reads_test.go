package client

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// polledStore stands in for PostgreSQL, and counts what a steady flow of polls costs both sides.
type polledStore struct {
	polls     *pollReads
	askedOnce bool

	mu       sync.Mutex
	behavior storeBehavior
	tally    pollTally
}

type storeBehavior struct {
	takes   time.Duration
	queries int
	err     error
}

type pollTally struct {
	polls, answered, queries int
	busy, waitedInVain       time.Duration
}

func newPolledStore(t *testing.T) *polledStore {
	t.Helper()
	t.Cleanup(func() { time.Sleep(time.Minute) }) // for the last batch

	s := &polledStore{}
	s.polls = newPollReads(s.query)

	return s
}

func (s *polledStore) query(_ context.Context, reads []*pollRead) (int, error) {
	s.mu.Lock()
	b := s.behavior
	s.tally.queries += b.queries
	s.tally.busy += b.takes
	s.mu.Unlock()

	time.Sleep(b.takes)

	if b.err == nil {
		for _, r := range reads {
			r.records = map[string]reservation.Record{}
		}
	}

	return b.queries, b.err
}

func (s *polledStore) poll(ctx context.Context) {
	began := time.Now()
	answered := s.polls.do(ctx, &pollRead{askedOnce: s.askedOnce})

	s.mu.Lock()
	defer s.mu.Unlock()

	s.tally.polls++

	if answered {
		s.tally.answered++
	} else {
		s.tally.waitedInVain += time.Since(began)
	}
}

// run polls every 20 ms.
func (s *polledStore) run(ctx context.Context, b storeBehavior, span time.Duration) pollTally {
	s.mu.Lock()
	s.behavior = b
	s.tally = pollTally{}
	s.mu.Unlock()

	var crowd sync.WaitGroup

	for range span / (20 * time.Millisecond) {
		crowd.Go(func() { s.poll(ctx) })
		time.Sleep(20*time.Millisecond + 7) // a poll that arrives just as a batch starts may miss it
	}

	crowd.Wait()

	s.mu.Lock()
	defer s.mu.Unlock()

	return s.tally
}

func TestPollsDoNotWaitForAnUnhealthyPostgres(t *testing.T) {
	t.Parallel()

	healthy := storeBehavior{time.Millisecond, 1, nil}

	for name, fault := range map[string]storeBehavior{
		"silent":   {2 * time.Second, 1, context.DeadlineExceeded},
		"refusing": {time.Millisecond, 1, errors.New("refused")},
		"slow":     {300 * time.Millisecond, 1, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx := t.Context()
			s := newPolledStore(t)
			s.run(ctx, fault, time.Second)

			if got := s.run(ctx, fault, 20*time.Second); got.waitedInVain > 0 || got.queries < 6 || got.queries > 400 {
				t.Errorf("%s: %+v, want no wait, and paced retries", name, got)
			}

			s.run(ctx, healthy, fault.takes+1100*time.Millisecond)

			if got := s.run(ctx, healthy, time.Second); got.answered != got.polls {
				t.Errorf("%s, then healthy: %+v", name, got)
			}

			s.run(ctx, fault, 5*time.Second)
			time.Sleep(10 * time.Second)

			if got := s.run(ctx, healthy, time.Second); got.answered != got.polls {
				t.Errorf("%s, then healthy while nobody polled: %+v", name, got)
			}
		})
	}
}

func TestPollsThatAreAskedOnceWaitOutTheBudget(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		s := newPolledStore(t)
		s.askedOnce = true

		if got := s.run(t.Context(), storeBehavior{78 * time.Millisecond, 1, nil}, 10*time.Second); got.answered != got.polls {
			t.Errorf("%+v, want all answered", got)
		}

		silent := storeBehavior{2 * time.Second, 1, context.DeadlineExceeded}
		s.run(t.Context(), silent, time.Second)

		if got := s.run(t.Context(), silent, 10*time.Second); got.waitedInVain > 0 {
			t.Errorf("%+v, want no wait for a silent PostgreSQL", got)
		}
	})
}

func TestPollsUseAThirdOfAConnectionAtMost(t *testing.T) {
	t.Parallel()

	const seconds = 30

	for millis, minAnsweredPercent := range map[int]int{1: 100, 20: 100, 45: 100, 78: 50, 150: 10, 450: 0} {
		for _, queries := range []int{1, 2} {
			synctest.Test(t, func(t *testing.T) {
				b := storeBehavior{time.Duration(millis) * time.Millisecond, queries, nil}
				s := newPolledStore(t)
				s.run(t.Context(), b, 2*time.Second)

				got := s.run(t.Context(), b, seconds*time.Second)
				if got.busy > seconds*time.Second*35/100 || got.queries > 20*seconds {
					t.Errorf("%+v: %+v exceeds the budget", b, got)
				}

				if 100*got.answered < minAnsweredPercent*got.polls || got.waitedInVain > 0 {
					t.Errorf("%+v: %+v, want %d%% answered, and no wait for the others", b, got, minAnsweredPercent)
				}
			})
		}
	}
}
