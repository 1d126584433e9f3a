package pass

import "time"

// overlap is how many batches of a pass are under way at once. So Redis reads one batch and writes another
// while PostgreSQL works on a third. Within a batch the order of reads and checks stays the same.
const overlap = 3

// Starter starts a batch, and returns a function that waits for its end.
type Starter func(batch func()) (wait func())

// batches are the batches of one pass. Each has its own tally, which joins that of the pass at its end.
type batches struct {
	start   Starter
	tally   *Tally
	slow    time.Duration // a batch that takes longer is slow
	fast    bool          // the last batch that ended was not slow
	running []func()      // each waits for a batch; the oldest comes first
}

// run starts a batch, and returns when there is room for the next one. Batches overlap only after a fast one.
// At a service that is slow or down they would only queue up, with evidence that gets older.
func (r *batches) run(own *Tally, batch func()) {
	wait := batch
	alone := !r.fast || r.start == nil
	if !alone {
		wait = r.start(batch)
	}
	r.running = append(r.running, func() {
		wait()
		r.fast = own.BatchAge() <= r.slow
		r.tally.add(own)
	})
	if len(r.running) == overlap {
		r.awaitOldest()
	}
	if alone || !r.fast {
		r.finish()
	}
}

func (r *batches) awaitOldest() {
	wait := r.running[0]
	r.running = r.running[1:]
	wait()
}

// finish waits for all batches, even if one has panicked.
func (r *batches) finish() {
	if len(r.running) > 0 {
		defer r.finish()
		r.awaitOldest()
	}
}
