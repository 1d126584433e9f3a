package status

import (
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/pgstore"
	"github.com/seckill/reconciler/internal/redisstore"
	"github.com/seckill/reconciler/reservation"
)

const (
	// maxEndedWaits bounds the claims, and so the hashes, that one count reads. The phrase wait.at_least names it.
	maxEndedWaits    = 100_000
	endedWaitsAtOnce = 1000
)

// EndedWait is the time from a buyer's reservation to the order or refusal.
type EndedWait struct {
	ActivityID  string
	From, Until time.Time
	Truncated   bool // its list has stopped at the limit, and lacks the waits that ended later
}

// ReadEndedWaits returns the waits that have ended since a time. It lacks those whose reservation Redis has lost.
func ReadEndedWaits(ctx context.Context, postgres *pgstore.Store, redis *redisstore.Store, since time.Time) (waits []EndedWait, _ error) {
	answers, err := postgres.AnsweredSince(ctx, since, maxEndedWaits)
	if err != nil {
		return nil, err
	}

	truncated := len(answers) == maxEndedWaits

	for batch := range slices.Chunk(answers, endedWaitsAtOnce) {
		refs := make([]reservation.Ref, len(batch))
		answeredAt := make(map[string]time.Time, len(batch))

		for i, a := range batch {
			refs[i] = a.Ref
			answeredAt[a.ID] = a.At
		}

		for _, page := range redis.NamedPages(ctx, refs) {
			if page.Err != nil {
				return nil, page.Err
			}

			for _, m := range page.Members {
				if reservedMS := m.Reservation.ReservedAtMS; reservedMS > 0 {
					waits = append(waits, EndedWait{m.Scope.ActivityID, time.UnixMilli(reservedMS), answeredAt[m.ID], truncated})
				}
			}
		}
	}

	return waits, nil
}
