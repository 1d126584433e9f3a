package redisstore

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/lua"
	"github.com/seckill/reconciler/reservation"
)

// SetNextVersions notes in each scope's meta which version follows it. Repeating it does no harm.
func (s *Store) SetNextVersions(ctx context.Context, next map[reservation.Scope]int64) error {
	for page := range slices.Chunk(slices.Collect(maps.Keys(next)), scopesAtOnce) {
		pipe := s.reading.Pipeline()
		cmds := make([]*redis.Cmd, len(page))
		for i, scope := range page {
			cmds[i] = pipe.Eval(ctx, lua.SetNextVersionSource, []string{s.keys.Meta(scope)}, next[scope])
		}
		s.exec(ctx, pipe)
		for i, cmd := range cmds {
			if err := cmd.Err(); err != nil {
				return fmt.Errorf("note the next version in %s: %w", page[i], err)
			}
		}
	}
	return nil
}
