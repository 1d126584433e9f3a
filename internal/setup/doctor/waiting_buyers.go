package doctor

import (
	"context"
	"time"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/stores"
	"github.com/seckill/reconciler/internal/telemetry/servicehealth"
	"github.com/seckill/reconciler/reservation"
)

// longestBuyerWait returns 0 only if no buyer is waiting. It asks Redis unless the daemon has looked lately.
func longestBuyerWait(ctx context.Context, c config.Redis, store *pgstore.Store) time.Duration {
	seen, age, err := store.ObservedWaits(ctx)
	if err != nil || seen == nil || seen.Backlog != nil {
		if mayHaveUndecided(ctx, c, store) {
			return servicehealth.UnknownWait
		}

		return 0
	}

	if seen.Delivered > 0 { // a POP consumer that hangs on them looks the same as one that has finished
		return servicehealth.UnknownWait
	}

	var longest time.Duration
	for _, wait := range seen.Waits {
		longest = max(longest, wait.Longest+age)
	}

	return longest
}

// mayHaveUndecided reports whether a live bucket has an undecided reservation, or could not be read.
func mayHaveUndecided(ctx context.Context, c config.Redis, store *pgstore.Store) bool {
	registered, err := store.Registry.Scopes(ctx, pgstore.ScopeFilter{Live: true})
	if err != nil {
		return true
	}

	redis, err := stores.OpenRedis(ctx, c)
	if err != nil {
		return true
	}
	defer redis.Close()

	return len(redis.Occupied(ctx, reservation.ReservationExpiry, pgstore.ScopesOf(registered))) > 0
}
