package redisstore

import (
	"context"
	"slices"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/reservation"
)

// writeProbe changes nothing. But it does not declare no-writes, so Redis refuses it whenever it would refuse
// reserve.lua. Its key only picks the node.
const writeProbe = "#!lua\nreturn 1"

// RefusedWrites returns the error code, such as OOM, of each scope whose server answers but accepts no writes.
func (s *Store) RefusedWrites(ctx context.Context, scopes []reservation.Scope) map[reservation.Scope]string {
	refused := map[reservation.Scope]string{}
	for page := range slices.Chunk(scopes, scopesAtOnce) {
		pipe := s.reading.Pipeline()
		replies := make([]*redis.Cmd, len(page))
		for i, scope := range page {
			replies[i] = pipe.Eval(ctx, writeProbe, []string{s.keys.Stock(scope)})
		}
		s.exec(ctx, pipe)
		for i, reply := range replies {
			for _, code := range []string{"OOM", "NOREPLICAS", "MISCONF", "READONLY"} {
				if redis.HasErrorPrefix(reply.Err(), code) {
					refused[page[i]] = code
				}
			}
		}
	}
	return refused
}
