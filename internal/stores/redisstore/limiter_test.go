package redisstore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/devstack/stacktest"
	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// fakeNode answers in place of a server, on synctest's clock. By default it takes as long as the limiter estimates.
type fakeNode struct {
	began    time.Time
	buyers   int64         // scripts a second
	silent   bool          // it refuses INFO
	slowdown int           // how many times longer than estimated a command takes
	latency  time.Duration // of the network
	own      atomic.Int64
	trips    atomic.Int64
	pipeline func(trip []redis.Cmder) error
}

func (n *fakeNode) DialHook(next redis.DialHook) redis.DialHook { return next }

func (n *fakeNode) ProcessHook(redis.ProcessHook) redis.ProcessHook {
	return func(_ context.Context, cmd redis.Cmder) error {
		time.Sleep(n.latency)
		if !n.silent {
			calls := n.own.Load() + n.buyers*time.Since(n.began).Milliseconds()/1000
			cmd.(*redis.InfoCmd).SetVal(map[string]map[string]string{"Commandstats": {"cmdstat_evalsha": fmt.Sprintf("calls=%d,usec=1", calls)}})
		}
		return nil
	}
}

func (n *fakeNode) ProcessPipelineHook(redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(_ context.Context, trip []redis.Cmder) error {
		n.trips.Add(1)
		if n.pipeline != nil {
			return n.pipeline(trip)
		}
		n.own.Add(int64(len(trip)))
		time.Sleep(n.latency + time.Duration(max(n.slowdown, 1)*len(trip))*costOf(trip[0]))
		return nil
	}
}

func (n *fakeNode) client(t *testing.T, l *Limiter, address string) *redis.Client {
	t.Helper()
	client := redis.NewClient(&redis.Options{Addr: address})
	t.Cleanup(func() { client.Close() })
	l.attach(client)
	client.AddHook(n)
	n.began = time.Now()
	return client
}

// run pipelines scripts that hold a node for so long, and returns how long that took.
func run(ctx context.Context, client *redis.Client, work time.Duration) (took time.Duration, cmds []redis.Cmder) {
	began, pipe := time.Now(), client.Pipeline()
	for ; work > 0; work -= costOf(&redis.Cmd{}) {
		pipe.EvalSha(ctx, "sha", nil)
	}
	cmds, _ = pipe.Exec(ctx)
	return time.Since(began), cmds
}

func TestOnlyABusyNodeHoldsTheDaemonToItsShare(t *testing.T) {
	const work = 500 * time.Millisecond
	for name, c := range map[string]struct {
		node    *fakeNode
		percent int
		want    time.Duration
	}{
		"quiet, although we run scripts": {&fakeNode{}, 20, work},
		"a few buyers":                   {&fakeNode{buyers: 50}, 20, work},
		"busy":                           {&fakeNode{buyers: 300}, 20, 5 * work},
		"busy, with a larger share":      {&fakeNode{buyers: 300}, 50, 2 * work},
		"busy, without a limit":          {&fakeNode{buyers: 300}, 100, work},
		"it does not tell":               {&fakeNode{silent: true}, 20, 5 * work},
	} {
		synctest.Test(t, func(t *testing.T) {
			var w Work
			var told time.Duration
			limiter := NewLimiter(c.percent)
			limiter.HeldBack = func(wait time.Duration) { told += wait }
			neighbour := (&fakeNode{buyers: 10_000}).client(t, limiter, "127.0.0.1:2")
			run(t.Context(), neighbour, work/10)
			told = 0
			took, _ := run(w.In(t.Context()), c.node.client(t, limiter, "127.0.0.1:1"), work)
			if (took-c.want).Abs() > pollInterval || w.HeldBack() != took-work || told != took-work {
				t.Errorf("%s: took %s, want %s; held back for %s, and the metric got %s", name, took, c.want, w.HeldBack(), told)
			}
			if trips := c.node.trips.Load(); trips != int64(work/longestTrip) {
				t.Errorf("%s: %d round trips for %s of work", name, trips, work)
			}
		})
	}
}

func TestTheShareIsOfTheTimeThatANodeReallyTakes(t *testing.T) {
	const work, far = time.Second, 2 * time.Millisecond
	for name, c := range map[string]struct {
		node    *fakeNode
		percent int
		yields  bool
		want    time.Duration
	}{
		"twice as slow":                  {&fakeNode{buyers: 300, slowdown: 2}, 20, true, 10 * work},
		"slow, with a larger share":      {&fakeNode{buyers: 300, slowdown: 3}, 50, true, 6 * work},
		"far away":                       {&fakeNode{buyers: 300, latency: far}, 20, true, 5 * work},
		"slow and far away":              {&fakeNode{buyers: 300, slowdown: 3, latency: far}, 20, true, 15 * work},
		"slower than the limit follows":  {&fakeNode{buyers: 300, slowdown: 10}, 20, true, 20 * work},
		"slow, with the smallest share":  {&fakeNode{buyers: 300, slowdown: 3}, 5, true, 20 * work},
		"slow, for work that is awaited": {&fakeNode{buyers: 300, slowdown: 3}, 20, false, 5 * work},
		"slow, and it does not tell":     {&fakeNode{silent: true, slowdown: 3}, 20, true, 5 * work},
		"slow and quiet":                 {&fakeNode{slowdown: 3}, 20, true, 3 * work},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx := (&Work{Yields: c.yields}).In(t.Context())
			took, _ := run(ctx, c.node.client(t, NewLimiter(c.percent), "127.0.0.1:1"), work)
			if (took - c.want).Abs() > 2*pollInterval {
				t.Errorf("%s: took %s, want %s", name, took, c.want)
			}
		})
	}
}

func TestAwaitedWorkDoesNotQueueBehindTheDebtOfOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const work, others = 100 * time.Millisecond, 9
		client := (&fakeNode{buyers: 1000, slowdown: 4}).client(t, NewLimiter(20), "127.0.0.1:1")
		var rest sync.WaitGroup
		for range others {
			rest.Go(func() { run((&Work{Yields: true}).In(t.Context()), client, work) })
		}
		if took, _ := run(t.Context(), client, work); took > 10*work {
			t.Errorf("a command took %s beside %d batches that yield, and takes %s alone", took, others, 5*work)
		}
		rest.Wait()
	})
}

func TestSendsGoBeforeOtherWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const work, others = 100 * time.Millisecond, 9
		client := (&fakeNode{buyers: 1000}).client(t, NewLimiter(20), "127.0.0.1:1")
		var rest sync.WaitGroup
		for range others {
			rest.Go(func() { run(t.Context(), client, work) })
		}
		if took, _ := run((&Work{Sends: true}).In(t.Context()), client, work); took > 11*work {
			t.Errorf("the sends took %s beside %d other batches, and get half of the share in %s", took, others, 10*work)
		}
		rest.Wait()
	})
}

func TestPatienceIsForEachBatchOfSnapshots(t *testing.T) {
	const batches, patience = 20, 200 * time.Millisecond
	for name, hangs := range map[string]bool{"a busy node": false, "a node that hangs": true} {
		synctest.Test(t, func(t *testing.T) {
			client := redis.NewClient(lua.ClientOptions(&redis.UniversalOptions{Addrs: []string{"127.0.0.1:1"}}).Simple())
			defer client.Close()
			client.AddHook(stacktest.AroundPipelines(func(ctx context.Context, cmds []redis.Cmder, _ func() error) error {
				answer := time.After(patience / 2)
				if hangs {
					answer = nil
				}
				select {
				case <-answer:
					failAll(cmds, io.EOF) // stands for any answer
				case <-ctx.Done():
					failAll(cmds, ctx.Err())
				}
				return cmds[0].Err()
			}))
			store, err := New(&Clients{Reading: client, Mutating: client}, time.Minute)
			if err != nil {
				t.Fatal(err)
			}
			began := time.Now()
			scopes := slices.Repeat([]reservation.Scope{{ActivityID: "a", SKUID: "s", Version: 1}}, batches*scopesAtOnce)
			last := store.SnapshotsWithin(t.Context(), scopes, patience)[len(scopes)-1]
			if took := time.Since(began); errors.Is(last.Err, io.EOF) == hangs || hangs && took != patience {
				t.Errorf("%s: after %s the last scope has %v", name, took, last.Err)
			}
		})
	}
}

func TestNoCommandOfACutPipelineLooksAnsweredUnlessItWas(t *testing.T) {
	for name, fail := range map[string]func([]redis.Cmder) error{
		"a lost connection": func(trip []redis.Cmder) error { failAll(trip, io.EOF); return io.EOF },
		"a refused login":   func([]redis.Cmder) error { return redis.ErrCrossSlot }, // any reply; the commands get none
	} {
		node := &fakeNode{}
		node.pipeline = func(trip []redis.Cmder) error {
			if node.trips.Load() > 1 {
				return fail(trip)
			}
			failAll(trip, redis.Nil) // an ordinary reply, after which the pipeline goes on
			return redis.Nil
		}
		_, cmds := run(t.Context(), node.client(t, NewLimiter(100), "127.0.0.1:1"), 5*longestTrip)
		unanswered := cmds[len(cmds)/5:]
		if slices.ContainsFunc(unanswered, func(cmd redis.Cmder) bool { return cmd.Err() == nil || errors.Is(cmd.Err(), redis.Nil) }) || node.trips.Load() != 2 {
			t.Errorf("%s: a command looks answered, or the pipeline went on: %d round trips", name, node.trips.Load())
		}
	}
}

func TestAskingStaysWithItsCommand(t *testing.T) {
	cmds := []redis.Cmder{redis.NewCmd(t.Context(), "get", "k")}
	for range 500 {
		cmds = append(cmds, redis.NewCmd(t.Context(), "asking"), redis.NewCmd(t.Context(), "get", "k"))
	}
	if n, _ := nextTrip(cmds); n == len(cmds) || cmds[n-1].Name() == "asking" {
		t.Errorf("a round trip of %d commands ends with %s", n, cmds[n-1].Name())
	}
}
