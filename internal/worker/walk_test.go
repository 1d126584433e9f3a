package worker_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// shelf is an index held in memory: the walk's logic needs no Redis, and a
// real one is walked in the tests of redisstore.
type shelf struct {
	members map[reservation.Scope][]string // in the index's order; scores do not matter here
	broken  map[reservation.Scope]bool
	largest int // members in the largest batch
	now     int64
	until   []int64 // each request's UntilMS
}

func (s *shelf) Pages(_ context.Context, requests []worker.PageRequest) []worker.PageReply {
	replies := make([]worker.PageReply, len(requests))
	batch := 0
	for i, r := range requests {
		s.now++
		s.until = append(s.until, r.UntilMS)
		replies[i].NowMS = s.now
		replies[i].Scope, replies[i].Index, replies[i].Next = r.Scope, r.Index, r.After
		if s.broken[r.Scope] {
			replies[i].Err = errors.New("unreachable")
			continue
		}
		all := s.members[r.Scope]
		from := sort.SearchStrings(all, r.After.Member)
		if r.After.Started && from < len(all) && all[from] == r.After.Member {
			from++
		}
		to := min(from+r.Limit, len(all))
		for _, id := range all[from:to] {
			replies[i].Members = append(replies[i].Members, reservation.Member{Scope: r.Scope, ID: id})
			replies[i].Next = worker.Cursor{Member: id, Started: true}
		}
		replies[i].End = to-from < r.Limit
		batch += to - from
	}
	s.largest = max(s.largest, batch)
	return replies
}

func scopes(n int) []reservation.Scope {
	all := make([]reservation.Scope, n)
	for i := range all {
		all[i] = reservation.Scope{ActivityID: "a", SKUID: "s", Version: 1, Bucket: int64(i)}
	}
	return all
}

func fill(sizes ...int) (*shelf, []reservation.Scope) {
	s := &shelf{members: map[reservation.Scope][]string{}, broken: map[reservation.Scope]bool{}}
	all := scopes(len(sizes))
	for i, n := range sizes {
		for j := range n {
			s.members[all[i]] = append(s.members[all[i]], fmt.Sprintf("r%06d", j))
		}
	}
	return s, all
}

// For any sizes and limits, the walk meets every member, however many passes that takes. No pass meets
// a member twice, and no pass or batch exceeds its limit.
func TestWalkMeetsEachMemberOnce(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s, all := fill(rapid.SliceOfN(rapid.IntRange(0, 300), 1, 12).Draw(t, "sizes")...)
		limits := worker.Limits{
			Batch: rapid.IntRange(1, 200).Draw(t, "batch"),
			Items: rapid.IntRange(1, 500).Draw(t, "items"),
			Time:  time.Minute,
		}
		walk := worker.Walk{Index: reservation.SendPending}
		met := map[reservation.Ref]bool{}
		total := 0
		for _, members := range s.members {
			total += len(members)
		}
		for passes := 0; len(met) < total; passes++ {
			if passes > (total+1)*(len(all)+1) {
				t.Fatalf("%d of %d members met after %d passes", len(met), total, passes)
			}
			inPass := map[reservation.Ref]bool{}
			tally := worker.NewTally()
			walk.Each(t.Context(), s, all, limits, tally, func(_ context.Context, pages []reservation.Page, _ *worker.Tally) {
				for _, p := range pages {
					for _, m := range p.Members {
						ref := reservation.Ref{Scope: p.Scope, ID: m.ID}
						if inPass[ref] {
							t.Fatalf("a pass met %v twice", ref)
						}
						inPass[ref], met[ref] = true, true
					}
				}
			})
			if len(inPass) > limits.Items {
				t.Fatalf("a pass met %d members, its limit is %d", len(inPass), limits.Items)
			}
			if tally.Complete && len(met) < total && len(all) == 1 {
				t.Fatalf("the pass says complete with %d of %d members met", len(met), total)
			}
		}
		if s.largest > limits.Batch {
			t.Fatalf("a batch of %d members, the limit is %d", s.largest, limits.Batch)
		}
	})
}

func TestWalkIsFair(t *testing.T) {
	s, all := fill(100_000, 10, 10)
	walk := worker.Walk{Index: reservation.SendPending}
	met := map[reservation.Scope]int{}
	tally := worker.NewTally()
	walk.Each(t.Context(), s, all, worker.Limits{Batch: 300, Items: 600, Time: time.Minute}, tally, func(_ context.Context, pages []reservation.Page, _ *worker.Tally) {
		for _, p := range pages {
			met[p.Scope] += len(p.Members)
		}
	})
	if met[all[1]] != 10 || met[all[2]] != 10 {
		t.Errorf("a large scope kept the small ones waiting: %v", met)
	}
	if tally.Complete {
		t.Error("a pass that its limit ended calls itself complete")
	}
}

func TestWalkLeavesABrokenScopeForLater(t *testing.T) {
	s, all := fill(50, 50)
	s.broken[all[0]] = true
	walk := worker.Walk{Index: reservation.SendPending}
	count := func() (n int, tally *worker.Tally) {
		tally = worker.NewTally()
		walk.Each(t.Context(), s, all, worker.Limits{Batch: 100, Items: 1000, Time: time.Minute}, tally, func(_ context.Context, pages []reservation.Page, _ *worker.Tally) {
			for _, p := range pages {
				n += len(p.Members)
			}
		})
		return n, tally
	}
	if n, tally := count(); n != 50 || tally.Err() == nil || tally.Complete {
		t.Errorf("met %d members, err %v, complete %v; want the 50 of the good scope, an error, incomplete", n, tally.Err(), tally.Complete)
	}
	s.broken[all[0]] = false
	if n, tally := count(); n != 100 || tally.Err() != nil || !tally.Complete {
		t.Errorf("met %d members, err %v, complete %v; want all 100", n, tally.Err(), tally.Complete)
	}
}

func TestWalkEndsWithItsContext(t *testing.T) {
	s, all := fill(1000)
	walk := worker.Walk{Index: reservation.SendPending}
	ctx, cancel := context.WithCancel(t.Context())
	tally := worker.NewTally()
	batches := 0
	walk.Each(ctx, s, all, worker.Limits{Batch: 100, Items: 1000, Time: time.Minute}, tally, func(context.Context, []reservation.Page, *worker.Tally) {
		batches++
		cancel()
	})
	if batches != 1 || tally.Err() == nil || tally.Complete {
		t.Errorf("%d batches, err %v, complete %v after cancel; want 1, an error, incomplete", batches, tally.Err(), tally.Complete)
	}
}

// A pass must not meet a member that it has deferred, however long the pass and however short the delay. So its range
// ends at the time of its first page.
func TestAPassDoesNotMeetItsOwnDeferrals(t *testing.T) {
	s, all := fill(100)
	w := worker.Walk{}
	w.Each(t.Context(), s, all, worker.Limits{Batch: 32, Items: 1000, Time: time.Hour}, worker.NewTally(), func(context.Context, []reservation.Page, *worker.Tally) {})
	if want := []int64{0, 1, 1, 1}; !slices.Equal(s.until, want) { // the first page's time is 1
		t.Errorf("the requests end at %v, want %v", s.until, want)
	}
}

// allDue is a registry whose scopes all have work.
type allDue struct {
	worker.Scopes

	scopes []reservation.Scope
}

func (a allDue) Due(context.Context, reservation.Index) (worker.Workable, error) {
	return worker.Workable{Scopes: a.scopes}, nil
}

func (allDue) Held(context.Context) (map[reservation.Scope]bool, error) {
	return map[reservation.Scope]bool{}, nil
}

func TestABacklogsFirstReleaseWaitsOnlyForASmallPage(t *testing.T) {
	for _, buckets := range []int{1, 4, 20} {
		s, all := fill(slices.Repeat([]int{10_000 / buckets}, buckets)...)
		w := worker.Worker{Pager: s, Scopes: allDue{scopes: all}, Limits: worker.Limits{Batch: 1000, Items: 50_000, Time: time.Hour}}

		for pass := range 2 {
			var largest []int // of the batches read before each is handled

			s.largest = 0
			tally, err := w.Through(t.Context(), reservation.ReservationExpiry, func(context.Context, []reservation.Page, *worker.Tally) {
				largest = append(largest, s.largest)
			})

			if err != nil || !tally.Complete || largest[0] > 100 || len(largest) > 11 {
				t.Errorf("%d buckets, pass %d: batches of up to %v, complete %t, error %v", buckets, pass, largest, tally.Complete, err)
			}
		}
	}
}
