package redisstore

import (
	"context"
	"slices"
	"strconv"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/reservation"
)

// keysAtOnce is how many keys one EXISTS names. A cluster allows only one, since scopes differ in their slots.
const keysAtOnce = 64

func (s *Store) clustered() bool {
	_, is := s.reading.(*redis.ClusterClient)
	return is
}

// Occupied returns the scopes whose index may have members. A scope that did not answer maps to its error.
func (s *Store) Occupied(ctx context.Context, index reservation.Index, scopes []reservation.Scope) map[reservation.Scope]error {
	size := keysAtOnce
	if s.clustered() {
		size = 1
	}
	groups := slices.Collect(slices.Chunk(scopes, size))
	pipe, counts := s.reading.Pipeline(), make([]*redis.IntCmd, len(groups))
	for i, group := range groups {
		keys := make([]string, len(group))
		for k, scope := range group {
			keys[k] = s.keys.Index(scope, index)
		}
		counts[i] = pipe.Exists(ctx, keys...)
	}
	s.exec(ctx, pipe)
	occupied := map[reservation.Scope]error{}
	for i, count := range counts {
		if n, err := count.Result(); n > 0 || err != nil {
			for _, scope := range groups[i] {
				occupied[scope] = err
			}
		}
	}
	return occupied
}

// WithMembers is [Store.Occupied] without the scopes whose index is empty. A damaged index counts as having members.
func (s *Store) WithMembers(ctx context.Context, index reservation.Index, scopes []reservation.Scope) map[reservation.Scope]error {
	found := s.Occupied(ctx, index, scopes)
	pipe, counts := s.reading.Pipeline(), map[reservation.Scope]*redis.IntCmd{}
	for scope, err := range found {
		if err == nil {
			counts[scope] = pipe.ZCard(ctx, s.keys.Index(scope, index))
		}
	}
	s.exec(ctx, pipe)
	dropEmpty(found, counts)
	return found
}

// Due is [Store.Occupied] without the scopes in which no member is due. A damaged index counts as due,
// so that the worker reports it.
func (s *Store) Due(ctx context.Context, index reservation.Index, scopes []reservation.Scope) map[reservation.Scope]error {
	due := s.Occupied(ctx, index, scopes)
	if len(due) == 0 {
		return due
	}
	var times []pass.PageReply
	for scope, err := range due {
		if err == nil {
			times = append(times, pass.PageReply{Page: reservation.Page{Scope: scope}})
		}
	}
	s.readTimes(ctx, times)
	pipe := s.reading.Pipeline()
	counts := map[reservation.Scope]*redis.IntCmd{}
	for _, t := range times {
		if due[t.Scope] = t.Err; t.Err == nil {
			counts[t.Scope] = pipe.ZCount(ctx, s.keys.Index(t.Scope, index), "-inf", strconv.FormatInt(t.NowMS, 10))
		}
	}
	s.exec(ctx, pipe)
	dropEmpty(due, counts)
	return due
}

func dropEmpty(scopes map[reservation.Scope]error, counts map[reservation.Scope]*redis.IntCmd) {
	for scope, count := range counts {
		switch n, err := count.Result(); {
		case err == nil && n == 0:
			delete(scopes, scope)
		case err != nil && !Damaged(err):
			scopes[scope] = err
		}
	}
}
