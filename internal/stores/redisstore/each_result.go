package redisstore

import (
	"context"

	"github.com/seckill/reconciler/reservation"
)

// EachResult calls do with every request result of a scope, refusals too. A damaged value gives what can be read of it.
// A shard of the wrong type is skipped and reported at the end as a *[pass.UnreadableError].
func (s *Store) EachResult(ctx context.Context, scope reservation.Scope, do func(reservation.RequestResult)) error {
	return s.eachShard(ctx, scope, func(_ int, fields []string) error {
		seen := make(map[string]bool, len(fields)/2) // HSCAN may give a field twice
		for i := 0; i+1 < len(fields); i += 2 {
			if !seen[fields[i]] {
				seen[fields[i]] = true
				result, _ := reservation.ParseRequestResult(fields[i+1])
				do(result)
			}
		}
		return nil
	})
}
