package pass

import "time"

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
func (r *rounds) run(own *Tally, round func()) {
	wait := round
	alone := !r.fast || r.start == nil
	if !alone {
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
