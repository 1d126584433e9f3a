package redisstore

import (
	"context"
	"slices"
	"strconv"
	"sync/atomic"

	"github.com/redis/go-redis/v9"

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
	// spare holds an EXISTS for each group, while no call uses them. An idle daemon does little else,
	// so building them anew would be most of its garbage.
	spare atomic.Pointer[[]redis.Cmder]
}

// Watch prepares an [IndexWatch].
func (s *Store) Watch(index reservation.Index, scopes []reservation.Scope) *IndexWatch {
	size := keysAtOnce
	if _, cluster := s.reading.(*redis.ClusterClient); cluster {
		size = 1
	}
	return &IndexWatch{store: s, index: index, groups: slices.Collect(slices.Chunk(scopes, size))}
}

func (w *IndexWatch) commands(ctx context.Context) []redis.Cmder {
	if spare := w.spare.Swap(nil); spare != nil {
		return *spare
	}
	cmds := make([]redis.Cmder, len(w.groups))
	for i, group := range w.groups {
		args := []any{"exists"}
		for _, scope := range group {
			args = append(args, scope.IndexKey(w.index))
		}
		cmds[i] = redis.NewIntCmd(ctx, args...)
		cmds[i].SetFirstKeyPos(1)
	}
	return cmds
}

// Occupied returns the scopes whose index may have members. A scope that did not answer maps to its error.
func (w *IndexWatch) Occupied(ctx context.Context) map[reservation.Scope]error {
	cmds, pipe := w.commands(ctx), w.store.reading.Pipeline()
	_ = pipe.BatchProcess(ctx, cmds...) // it only queues
	w.store.exec(ctx, pipe)
	occupied := map[reservation.Scope]error{}
	for i, cmd := range cmds {
		if count, ok := cmd.(*redis.IntCmd); !ok || count.Val() > 0 || cmd.Err() != nil {
			for _, scope := range w.groups[i] {
				occupied[scope] = cmd.Err()
			}
		}
		cmd.SetErr(nil)
	}
	w.spare.Store(&cmds)
	return occupied
}

// Due is [IndexWatch.Occupied] without the scopes in which no member is due. A damaged index counts as due,
// so that the worker reports it.
func (w *IndexWatch) Due(ctx context.Context) map[reservation.Scope]error {
	due := w.Occupied(ctx)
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
