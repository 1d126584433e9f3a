package redisstore

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/reservation"
)

// Clocks returns how far each master's clock is ahead of ours, by address. It fails if a master does not answer.
func (s *Store) Clocks(ctx context.Context) (map[string]time.Duration, error) {
	bound, cancel := s.bound(ctx)
	defer cancel()
	var mu sync.Mutex
	ahead := map[string]time.Duration{}
	ask := func(ctx context.Context, node *redis.Client) error {
		began := time.Now()
		now, err := node.Time(ctx).Result()
		if err != nil {
			return fmt.Errorf("read the time of Redis %s: %w", node.Options().Addr, err)
		}
		mu.Lock()
		defer mu.Unlock()
		ahead[node.Options().Addr] = now.Sub(began.Add(time.Since(began) / 2))
		return nil
	}
	return ahead, eachMaster(bound, s.reading, ask)
}

// readTimes sets each reply's NowMS from its scope's node, asking each node once. It does not use snapshots, so
// that a damaged stock cannot stop work that needs no stock.
func (s *Store) readTimes(ctx context.Context, replies []pass.PageReply) {
	bound, cancel := s.bound(ctx)
	defer cancel()
	onNode := map[*redis.Client][]*pass.PageReply{}
	for i := range replies {
		node, err := s.node(bound, replies[i].Scope)
		if err != nil {
			replies[i].Err = fmt.Errorf("find the node of %s: %w", replies[i].Scope, err)
			continue
		}
		onNode[node] = append(onNode[node], &replies[i])
	}
	var wg sync.WaitGroup
	for node, own := range onNode {
		wg.Go(func() {
			now, err := node.Time(bound).Result()
			for _, reply := range own {
				reply.NowMS = now.UnixMilli()
				if err != nil {
					reply.Err = fmt.Errorf("read the time of the node of %s: %w", reply.Scope, err)
				}
			}
		})
	}
	wg.Wait()
}

// Now is the time of the scope's own node, in milliseconds since 1970.
func (s *Store) Now(ctx context.Context, scope reservation.Scope) (int64, error) {
	reply := []pass.PageReply{{Page: reservation.Page{Scope: scope}}}
	s.readTimes(ctx, reply)
	return reply[0].NowMS, reply[0].Err
}
