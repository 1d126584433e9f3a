package purge

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/stores/pgstore"
)

// maxApart is how far the clocks may differ. Ages are days and weeks, so only a jump matters.
const maxApart = 2 * time.Minute

// ErrClocksApart means that nothing is purged, because a clock is wrong.
var ErrClocksApart = errors.New("nothing is purged while the clocks are apart: a claim could be deleted too early, and for good. Synchronise the clocks of the machines (NTP), see `reconciler doctor`")

// Clocks are the Redis servers' clocks: how far each is ahead of this process's.
type Clocks interface {
	Clocks(ctx context.Context) (map[string]time.Duration, error)
}

// clocksAgree fails unless the clocks of PostgreSQL, Redis and this machine can be read and agree.
func clocksAgree(ctx context.Context, store *pgstore.Store, redis Clocks) error {
	began := time.Now()
	at, err := store.ServerTime(ctx)
	if err != nil {
		return err
	}
	postgres := at.Sub(began.Add(time.Since(began) / 2))
	if postgres.Abs() > maxApart {
		return fmt.Errorf("%w: PostgreSQL's is %s off this machine's", ErrClocksApart, postgres.Round(time.Second))
	}
	ahead, err := redis.Clocks(ctx)
	if err != nil {
		return fmt.Errorf("nothing is purged unless the clocks of PostgreSQL and Redis agree: %w", err)
	}
	for _, node := range slices.Sorted(maps.Keys(ahead)) {
		if apart := postgres - ahead[node]; apart.Abs() > maxApart {
			return fmt.Errorf("%w: PostgreSQL's is %s off that of Redis %s", ErrClocksApart, apart.Round(time.Second), node)
		}
	}
	return nil
}
