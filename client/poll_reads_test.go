package client

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// polledStore stands in for PostgreSQL, and counts what a steady flow of polls costs both sides.
type polledStore struct {
	polls      *pollReads
	askedOnce  bool
	mustAnswer bool

	mu       sync.Mutex
	behavior storeBehavior
	tally    pollTally
}

type storeBehavior struct {
	takes time.Duration
	err   error
}

type pollTally struct {
	polls, answered, queries      int
	busy, spareBusy, waitedInVain time.Duration
}

func newPolledStore(t *testing.T) *polledStore {
	t.Helper()
	t.Cleanup(func() { time.Sleep(time.Minute) }) // for the last batch

	s := &polledStore{}
	s.polls = &pollReads{query: s.query}

	return s
}

func (s *polledStore) query(_ context.Context, reads []*pollRead) error {
	s.mu.Lock()
	b := s.behavior
	s.tally.queries++
	s.tally.busy += b.takes

	if reads[0].spare {
		s.tally.spareBusy += b.takes
	}
	s.mu.Unlock()

	time.Sleep(b.takes)

	return b.err
}

func (s *polledStore) poll(ctx context.Context) {
	began := time.Now()
	read := &pollRead{askedOnce: s.askedOnce}

	var answered bool
	if s.mustAnswer {
		answered = s.polls.await(ctx, read, 2*time.Second) == nil
	} else {
		answered = s.polls.try(ctx, read)
	}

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

	healthy := storeBehavior{time.Millisecond, nil}

	for name, fault := range map[string]storeBehavior{
		"silent":   {2 * time.Second, context.DeadlineExceeded},
		"refusing": {time.Millisecond, errors.New("refused")},
		"slow":     {300 * time.Millisecond, nil},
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

func TestFewLookupsAwaitASilentPostgres(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		s := newPolledStore(t)
		s.mustAnswer = true
		silent := storeBehavior{2 * time.Second, context.DeadlineExceeded}
		s.run(t.Context(), silent, time.Second)

		began := time.Now()
		if got := s.run(t.Context(), silent, 20*time.Second); got.waitedInVain > 5*time.Since(began) {
			t.Errorf("%+v in %s, want at most five workers held", got, time.Since(began))
		}

		healthy := storeBehavior{150 * time.Millisecond, nil}
		s.run(t.Context(), healthy, 3*time.Second)

		if got := s.run(t.Context(), healthy, 5*time.Second); got.answered != got.polls {
			t.Errorf("%+v, want all answered", got)
		}
	})
}

func TestPollsThatAreAskedOnceWaitOutASlowBatch(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		s := newPolledStore(t)
		s.askedOnce = true

		if got := s.run(t.Context(), storeBehavior{150 * time.Millisecond, nil}, 10*time.Second); got.answered != got.polls {
			t.Errorf("%+v, want all answered", got)
		}

		silent := storeBehavior{2 * time.Second, context.DeadlineExceeded}
		s.run(t.Context(), silent, time.Second)

		if got := s.run(t.Context(), silent, 10*time.Second); got.waitedInVain > 0 {
			t.Errorf("%+v, want no wait for a silent PostgreSQL", got)
		}
	})
}

func TestAPollWaitsOnlyForItsOwnQuery(t *testing.T) {
	t.Parallel()

	synctest.Test(t, func(t *testing.T) {
		s := newPolledStore(t)
		s.behavior.takes = time.Millisecond
		began := time.Now()

		for range 1000 {
			s.poll(t.Context())
		}

		if took := time.Since(began); took != time.Second || s.tally.answered != 1000 {
			t.Errorf("%+v in %s, want all answered in the queries' own time", s.tally, took)
		}
	})
}

func TestPollsKeepOneConnectionBusyAtMost(t *testing.T) {
	t.Parallel()

	for millis, minAnsweredPercent := range map[int]int{1: 100, 20: 100, 78: 100, 150: 10, 450: 0} {
		synctest.Test(t, func(t *testing.T) {
			b := storeBehavior{time.Duration(millis) * time.Millisecond, nil}
			s := newPolledStore(t)
			s.run(t.Context(), b, 2*time.Second)

			began := time.Now()

			got := s.run(t.Context(), b, 30*time.Second)
			if got.busy > time.Since(began)+b.takes {
				t.Errorf("%+v: %+v in %s", b, got, time.Since(began))
			}

			if 100*got.answered < minAnsweredPercent*got.polls || got.waitedInVain > 0 {
				t.Errorf("%+v: %+v, want %d%% answered, and no wait for the others", b, got, minAnsweredPercent)
			}
		})
	}
}

func TestACrowdOfLosersUsesTwoPercentOfAConnection(t *testing.T) {
	t.Parallel()

	for _, takes := range []time.Duration{time.Millisecond, 5 * time.Millisecond, 40 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			b := storeBehavior{takes, nil}
			s := newPolledStore(t)
			s.behavior = b
			end := time.Now().Add(time.Minute)

			var losers sync.WaitGroup

			for range 10 {
				losers.Go(func() {
					for ; time.Now().Before(end); time.Sleep(5 * time.Millisecond) {
						began := time.Now()
						if !s.polls.try(t.Context(), &pollRead{spare: true, askedOnce: true}) && time.Since(began) > 2*b.takes {
							t.Errorf("%+v: a loser waited %s in vain", b, time.Since(began))
						}
					}
				})
			}

			got := s.run(t.Context(), b, time.Minute)
			losers.Wait()

			if limit := time.Minute / 50; got.spareBusy > limit+b.takes || got.spareBusy < limit/2 || got.answered != got.polls {
				t.Errorf("%+v: %+v, want up to %s for the losers, and all others answered", b, got, limit)
			}
		})
	}
}
