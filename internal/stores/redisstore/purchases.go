package redisstore

import (
	"context"

	"github.com/redis/go-redis/v9"

	"github.com/seckill/reconciler/reservation"
)

// Purchases is how many units each scope has ever reserved. A scope that cannot be read is left out.
// It is asked often while buyers wait, so it uses a plain command: a snapshot costs Redis ten times as much.
func (s *Store) Purchases(ctx context.Context, scopes []reservation.Scope) map[reservation.Scope]int64 {
	pipe := s.reading.Pipeline()
	cmds := make([]*redis.SliceCmd, len(scopes))
	for i, scope := range scopes {
		cmds[i] = pipe.HMGet(ctx, scope.StockKey(), "reserved", "released_total", "returned_total")
	}
	s.execInPortions(ctx, pipe, noPause)
	purchases := make(map[reservation.Scope]int64, len(scopes))
	for i, cmd := range cmds {
		var stock struct {
			Reserved int64 `redis:"reserved"`
			Released int64 `redis:"released_total"`
			Returned int64 `redis:"returned_total"`
		}
		if cmd.Scan(&stock) == nil {
			purchases[scopes[i]] = stock.Reserved + stock.Released + stock.Returned // only purchases change the sum
		}
	}
	return purchases
}
