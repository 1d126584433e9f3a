package pass

import (
	"context"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// Redis has one thread, so a purchase waits for every command ahead of it. During a rush of buyers, rounds are
// small, do not overlap, and are followed by a pause.
const (
	rushBatch = 64
	rushPause = 100 * time.Microsecond // for each member of the round; its round trips have pauses of their own
	// Two workers walk reservation_expiry at once, and their work is less urgent for buyers than a send.
	rushExpiryPause = 2800 * time.Microsecond
)

// pace returns the size of the next round and the pause for each of its members.
func (w *Walk) pace(ctx context.Context, batch int) (size int, pause time.Duration) {
	switch {
	case w.Rush == nil || !w.Rush(ctx):
		return batch, 0
	case w.Index == reservation.ReservationExpiry:
		return min(batch, rushBatch), rushExpiryPause
	default:
		return min(batch, rushBatch), rushPause
	}
}
