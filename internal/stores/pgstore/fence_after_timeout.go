package pgstore

import (
	"context"

	"github.com/seckill/reconciler/reservation"
)

// maxHeld is how many locked ids a page waits for, half a deadlock_timeout each. A hung batch
// consumer locks many. The rest of the page is then left for later.
const maxHeld = 8

func (s *Store) fenceOneByOne(ctx context.Context, reason string, requests []reservation.FenceRequest) (map[string]reservation.FenceResult, error) {
	known := make(map[string]reservation.FenceResult, len(requests))
	held := 0
	for _, r := range requests {
		one, err := s.fencePage(ctx, reason, []reservation.FenceRequest{r})
		if sqlState(err) == stateLockTimeout {
			if held++; held == maxHeld {
				return known, nil
			}
			continue
		}
		if err != nil {
			return known, err
		}
		known[r.ID] = one[r.ID]
	}
	return known, nil
}
