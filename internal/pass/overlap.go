package pass

import (
	"fmt"
	"runtime/debug"
)

// overlap is how many rounds of a pass are under way at once. So Redis reads one round and writes another
// while PostgreSQL works on a third. Within a round the order of reads and checks stays the same.
const overlap = 3

// Starter starts a round, and returns a function that waits for its end.
type Starter func(round func()) (wait func())

// Concurrently is the [Starter] that runs each round in a goroutine. A panic is raised again by wait,
// where the scheduler recovers from it.
func Concurrently(round func()) (wait func()) {
	panicked := make(chan string, 1)
	go func() {
		defer close(panicked)
		defer func() {
			if v := recover(); v != nil {
				panicked <- fmt.Sprintf("%v\n%s", v, debug.Stack())
			}
		}()
		round()
	}()
	return func() {
		if text, ok := <-panicked; ok {
			panic(text)
		}
	}
}

// rounds are the rounds of one pass. Each has its own tally, which joins that of the pass at its end.
type rounds struct {
	start   Starter
	tally   *Tally
	begun   int
	running []func() // each waits for a round; the oldest comes first
}

// run starts a round, and returns when there is room for the next one. The first round runs alone,
// so that a service that is down is not met by several.
func (r *rounds) run(own *Tally, round func()) {
	if r.begun++; r.begun == 1 || r.start == nil {
		round()
		r.tally.add(own)
		return
	}
	wait := r.start(round)
	r.running = append(r.running, func() { wait(); r.tally.add(own) })
	if len(r.running) == overlap {
		r.awaitOldest()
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
