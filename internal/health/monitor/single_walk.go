package monitor

import (
	"context"
	"time"

	"github.com/seckill/reconciler/fencer/earlyrecovery"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// ReviewSingleWalk is [Monitor.RecordCheck] for `run --once`: it resolves the tasks whose cause has cleared, and returns
// the buyers who wait. It stores no observation, because nothing would renew it.
func (m *Monitor) ReviewSingleWalk(ctx context.Context, began time.Time, seen earlyrecovery.Seen) (worker.Waits, error) {
	if err := m.countHalted(ctx, &seen); err != nil || !seen.Complete {
		return seen.Waits, err
	}

	return seen.Waits, m.resolveAnswered(ctx, began.Add(-reservation.UsualWait), seen)
}
