package redisstore

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/beat"
	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/reservation"
)

// keysAtOnce is how many keys one EXISTS names. A cluster allows only one, since scopes differ in their slots.
const keysAtOnce = 64

// IndexWatch finds the scopes that have work in one index. It is safe for concurrent use.
type IndexWatch struct {
	store  *Store
	index  reservation.Index
	groups [][]reservation.Scope

	reading beat.Shared[map[reservation.Scope]error]
	empty   atomic.Bool
	// polls are kept from one reading to the next. An idle daemon does little else, so building and routing
	// them anew would be much of its work.
	polls []*poll
}

// Watch prepares an [IndexWatch].
func (s *Store) Watch(index reservation.Index, scopes []reservation.Scope) *IndexWatch {
	size := keysAtOnce
	if s.clustered() {
		size = 1
	}
	return &IndexWatch{store: s, index: index, groups: slices.Collect(slices.Chunk(scopes, size))}
}

func (s *Store) clustered() bool {
	_, is := s.reading.(*redis.ClusterClient)
	return is
}

func (w *IndexWatch) plan(ctx context.Context) []*poll {
	polls := map[*redis.Client]*poll{}
	var node *redis.Client
	var err error
	for _, group := range w.groups {
		if err == nil { // without the topology, every further look-up would wait for it again
			node, err = w.store.node(ctx, group[0])
		}
		if polls[node] == nil {
			polls[node] = &poll{stale: err != nil}
		}
		args := []any{"exists"}
		for _, scope := range group {
			args = append(args, scope.IndexKey(w.index))
		}
		p, cmd := polls[node], redis.NewIntCmd(ctx, args...)
		cmd.SetFirstKeyPos(1)
		p.groups, p.cmds, p.keys = append(p.groups, group), append(p.cmds, cmd), p.keys+len(group)
	}
	return slices.Collect(maps.Values(polls))
}

// Occupied returns the scopes whose index may have members. A scope that did not answer maps to its error.
// It takes the last reading if that is younger than maxAge, or else joins one that is under way.
func (w *IndexWatch) Occupied(ctx context.Context, maxAge time.Duration) map[reservation.Scope]error {
	occupied, err := w.reading.Get(ctx, maxAge, func(ctx context.Context) (map[reservation.Scope]error, error) { return w.read(ctx), nil })
	if err == nil {
		return maps.Clone(occupied)
	}
	unanswered := map[reservation.Scope]error{}
	for _, scope := range slices.Concat(w.groups...) {
		unanswered[scope] = err
	}
	return unanswered
}

func (w *IndexWatch) read(ctx context.Context) map[reservation.Scope]error {
	ctx, cancel := w.store.bound(ctx)
	defer cancel()
	if w.polls == nil || slices.ContainsFunc(w.polls, func(p *poll) bool { return p.stale }) {
		w.polls = w.plan(ctx)
	}
	var others sync.WaitGroup
	for i, p := range w.polls {
		if i < len(w.polls)-1 {
			others.Go(func() {
				beat.GrowStack()
				p.run(ctx, w.store)
			})
		} else {
			p.run(ctx, w.store)
		}
	}
	others.Wait()
	occupied := map[reservation.Scope]error{}
	for _, p := range w.polls {
		for i, cmd := range p.cmds {
			if count, ok := cmd.(*redis.IntCmd); !ok || count.Val() > 0 || cmd.Err() != nil {
				for _, scope := range p.groups[i] {
					occupied[scope] = cmd.Err()
				}
			}
		}
	}
	w.empty.Store(len(occupied) == 0)
	return occupied
}

// WasEmpty reports whether the last reading found the index empty in every scope.
func (w *IndexWatch) WasEmpty() bool { return w.empty.Load() }

// Due is [IndexWatch.Occupied] without the scopes in which no member is due. A damaged index counts as due,
// so that the worker reports it.
func (w *IndexWatch) Due(ctx context.Context) map[reservation.Scope]error {
	due := w.Occupied(ctx, 0)
	if len(due) == 0 {
		return due
	}
	var times []pass.PageReply
	for scope, err := range due {
		if err == nil {
			times = append(times, pass.PageReply{Page: reservation.Page{Scope: scope}})
		}
	}
	w.store.readTimes(ctx, times)
	pipe := w.store.reading.Pipeline()
	counts := map[reservation.Scope]*redis.IntCmd{}
	for _, t := range times {
		if due[t.Scope] = t.Err; t.Err == nil {
			counts[t.Scope] = pipe.ZCount(ctx, t.Scope.IndexKey(w.index), "-inf", strconv.FormatInt(t.NowMS, 10))
		}
	}
	w.store.exec(ctx, pipe)
	for scope, count := range counts {
		switch n, err := count.Result(); {
		case err == nil && n == 0:
			delete(due, scope)
		case err != nil && !Damaged(err):
			due[scope] = err
		}
	}
	return due
}
