package pass

import (
	"context"
	"time"

	"github.com/seckill/reconciler/reservation"
)

// overlap is how many rounds of a pass are under way at once. So Redis reads one round and writes another
// while PostgreSQL works on a third. Within a round the order of reads and checks stays the same.
const overlap = 3

// Starter starts a round, and returns a function that waits for its end.
type Starter func(round func()) (wait func())

// rounds are the rounds of one pass. Each has its own tally, which joins that of the pass at its end.
type rounds struct {
	start   Starter
	tally   *Tally
	slow    time.Duration // a round that takes longer is slow
	fast    bool          // the last round that ended was not slow
	running []func()      // each waits for a round; the oldest comes first
}

// run starts a round, and returns when there is room for the next one. Rounds overlap only after a fast one.
// At a service that is slow or down they would only queue up, with evidence that gets older.
func (r *rounds) run(own *Tally, alone bool, round func()) {
	wait := round
	if alone = alone || !r.fast || r.start == nil; !alone {
		wait = r.start(round)
	}
	r.running = append(r.running, func() {
		wait()
		r.fast = own.RoundAge() <= r.slow
		r.tally.add(own)
	})
	if len(r.running) == overlap {
		r.awaitOldest()
	}
	if alone || !r.fast {
		r.finish()
	}
}

func (r *rounds) awaitOldest() {
	wait := r.running[0]
	r.running = r.running[1:]
	wait()
}

// finish waits for all rounds, even if one has panicked.
func (r *rounds) finish() {
	if len(r.running) > 0 {
		defer r.finish()
		r.awaitOldest()
	}
}

// Redis has one thread, so a purchase waits for every command ahead of it. During a rush of buyers, rounds are
// small, do not overlap, and are followed by a pause.
const (
	rushBatch = 64
	rushPause = 700 * time.Microsecond // for each member of the round
	// Two workers walk reservation_expiry at once, and their work is less urgent for buyers than a send.
	rushExpiryPause = 4 * rushPause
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
