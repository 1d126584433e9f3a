package redisstore

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/reservation"
)

// DiscardKeys deletes all keys of some buckets of one activity, except their authority records. The keys by which a
// rebuild recognizes a partly lost bucket go last, so that an interruption leaves it recognizable.
func (s *Store) DiscardKeys(ctx context.Context, scopes []reservation.Scope) error {
	if err := s.permitted(ctx); err != nil || len(scopes) == 0 {
		return err
	}
	var last []string
	tags, skipped := map[string]bool{}, map[string]bool{}
	for _, scope := range scopes {
		last = append(last, s.keys.Index(scope, reservation.SendPending), s.keys.Index(scope, reservation.ReservationExpiry), s.keys.Stock(scope), s.keys.Meta(scope))
		tags[scope.Tag()], skipped[s.keys.Postgres(scope)] = true, true
	}
	for _, key := range last {
		skipped[key] = true
	}
	prefix := s.keys.String() + "{"
	var mu sync.Mutex
	var keys []string
	err := s.scanKeys(ctx, prefix+"a:"+scopes[0].ActivityID+":s:*", func(page []string) {
		mu.Lock()
		defer mu.Unlock()
		for _, key := range page {
			if tag, _, _ := strings.Cut(strings.TrimPrefix(key, prefix), "}"); tags[tag] && !skipped[key] {
				keys = append(keys, key)
			}
		}
	})
	if err != nil {
		return err
	}
	if err := s.deleteKeys(ctx, keys); err != nil {
		return err
	}
	return s.deleteKeys(ctx, last)
}

func (s *Store) deleteKeys(ctx context.Context, keys []string) (err error) {
	for page := range slices.Chunk(keys, keysPerScan) {
		pipe := s.reading.Pipeline()
		deletions := make([]*redis.IntCmd, len(page))
		for i, key := range page {
			deletions[i] = pipe.Del(ctx, key)
		}
		s.exec(ctx, pipe)
		for _, deletion := range deletions {
			err = cmp.Or(err, deletion.Err())
		}
		if err != nil {
			return fmt.Errorf("delete keys: %w", err)
		}
	}
	return nil
}
