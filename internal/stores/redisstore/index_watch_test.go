package redisstore_test

import (
	"context"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/devstack"
	"github.com/seckill/reconciler/internal/devstack/saletest"
	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/reservation"
)

func TestWatchFindsDueAndDamagedIndexes(t *testing.T) {
	const index = reservation.ReservationExpiry
	onEveryRedis(t, 70, func(s sale) {
		watch := s.store.Watch(index, s.scopes)
		s.do("zadd", s.scopes[2].IndexKey(index), "+inf", "later")
		if due := watch.Due(s.t.Context()); len(due) != 0 {
			s.t.Errorf("due: %v, want none", due)
		}
		s.reserve(s.scopes[69], 1)
		s.do("set", s.scopes[5].IndexKey(index), "damaged")
		ended, cancel := context.WithCancel(s.t.Context())
		cancel()
		watch.Due(ended) // this call's errors must not affect the next
		if due, want := watch.Due(s.t.Context()), (map[reservation.Scope]error{s.scopes[5]: nil, s.scopes[69]: nil}); !maps.Equal(due, want) {
			s.t.Errorf("due: %v, want %v", due, want)
		}
	})
}

func TestWatchReusesAReadingOnlyIfAskedTo(t *testing.T) {
	onEveryRedis(t, 1, func(s sale) {
		ctx, watch := s.t.Context(), s.store.Watch(reservation.SendPending, s.scopes)
		watch.Due(ctx)
		s.do("zadd", s.scopes[0].IndexKey(reservation.SendPending), "+inf", "later")
		if got := watch.Occupied(ctx, time.Hour); len(got) != 0 {
			s.t.Errorf("%v, want the empty reading from before", got)
		}
		watch.Due(ctx)
		if got := watch.Occupied(ctx, time.Hour); len(got) != 1 {
			s.t.Errorf("%v, want the scope, although nothing is due in it", got)
		}
	})
}

func TestWatchAsksAgainOnlyAfterAWrite(t *testing.T) {
	t.Parallel()
	store, clients := saletest.Store(t, saletest.Redis(stacktest.PartlyOwn(t, devstack.Options{Redis: true}).Redis().Addr()), stacktest.Patience)
	s, scopes := sale{t: t, client: clients.Mutating}, newBuckets(t, 100)
	watch := store.Watch(reservation.SendPending, scopes)
	add := func(bucket int) { s.do("zadd", scopes[bucket].IndexKey(reservation.SendPending), 1, "due") }
	finds := func(when string, want int) {
		t.Helper()
		if due := watch.Due(t.Context()); len(due) != want {
			t.Errorf("%s: %v, want %d scopes", when, due, want)
		}
	}
	asked := func() string {
		return clients.Mutating.(*redis.Client).InfoMap(t.Context(), "commandstats").Item("Commandstats", "cmdstat_exists")
	}
	s.do("save")
	finds("at first", 0)
	finds("again", 0)
	for before, tries := "", 0; before != asked(); tries++ { // on a slow machine, replies may have become too old
		if tries == 5 {
			t.Fatalf("every poll asks for the keys, although nothing is written: %s", before)
		}
		before = asked()
		finds("without a write", 0)
	}
	add(0)
	s.do("save") // the count of writes is 0 again
	finds("after a write and a save", 1)
	add(99)
	finds("after a write", 2)

	s.do("acl", "setuser", "default", "-info")
	finds("without INFO", 2)
	s.do("del", scopes[0].IndexKey(reservation.SendPending), scopes[99].IndexKey(reservation.SendPending))
	finds("without INFO, when empty", 0)
	add(50)
	finds("without INFO, after a write", 1)
}

// Each node has its own count of writes. That of one must not vouch for the indexes of another.
func TestWatchSeesAWriteOnEveryNode(t *testing.T) {
	onEveryRedis(t, 300, func(s sale) {
		watch := s.store.Watch(reservation.SendPending, s.scopes)
		watch.Due(s.t.Context())
		watch.Due(s.t.Context()) // the first reading of the counts
		for n, scope := range s.scopes[:30] {
			s.do("zadd", scope.IndexKey(reservation.SendPending), 1, "due")
			if due := watch.Due(s.t.Context()); len(due) != n+1 {
				s.t.Fatalf("%d scopes are due, want %d", len(due), n+1)
			}
		}
	})
}

func TestWatchDoesNotTakeSilenceForIdleness(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{config.RedisStandalone, config.RedisCluster} {
		settings, scope := saletest.Redis(stacktest.DeadAddr(t)), stacktest.Scope(t)
		settings.Mode = mode
		store, _ := saletest.Store(t, settings, stacktest.Patience)
		if store.Watch(reservation.SendPending, []reservation.Scope{scope}).Due(t.Context())[scope] == nil {
			t.Errorf("%s: no error from a server that is down", mode)
		}
	}
}

// An earlier round removes its members while the next page is being sought among members with the same score.
func TestAPageMissesNothingWhileTheIndexShrinks(t *testing.T) {
	t.Parallel()
	store, clients := saletest.Store(t, saletest.Redis(stacktest.Shared(t).Redis().Addr()), stacktest.Patience)
	scope := stacktest.Scope(t)
	s, key := sale{t: t, client: clients.Mutating}, scope.IndexKey(reservation.SendPending)
	s.do("zadd", key, 1, "a", 1, "b", 1, "c", 1, "d", 1, "e")
	clients.Reading.AddHook(stacktest.AroundPipelines(func(_ context.Context, cmds []redis.Cmder, send func() error) error {
		if cmds[0].Name() == "zrange" {
			defer s.do("zrem", key, "a", "b")
		}
		return send()
	}))
	page := store.Pages(t.Context(), []pass.PageRequest{{
		Scope: scope, Index: reservation.SendPending, Limit: 2, After: pass.Cursor{Score: 1, Member: "b", Started: true},
	}})[0]
	if !slices.EqualFunc(page.Members, []string{"c", "d"}, func(m reservation.Member, id string) bool { return m.ID == id }) {
		t.Errorf("got %+v, want c and d", page)
	}
}
