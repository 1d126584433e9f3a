package consumer

import (
	"container/list"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/tidwall/gjson"
)

const (
	// shortLockWait frees a connection soon enough for the buyers of other SKUs.
	shortLockWait = time.Second
	// maxStall is how long all connections may be busy with the same calls before that is reported.
	maxStall = 5 * time.Second
)

var errHeldBack = errors.New("held back, because the calls for its SKU are timing out")

// placeFunc calls seckill.place_order, and waits at most lockWait for each lock.
type placeFunc func(ctx context.Context, body string, lockWait time.Duration) (outcome string, err error)

// scheduler shares the connections among the SKUs, which take turns. It has one rule for a failed call: the message
// goes back to RocketMQ, and a copy is repeated from memory, because RocketMQ's delays soon outlast a buyer's patience.
//
// A SKU is blocked once a call has timed out while none of its other calls got through. Its deliveries then fail without
// a call, and only the repeats probe it.
type scheduler struct {
	ctx         context.Context //nolint:containedctx // Deliveries and timers start calls, and have no context.
	place       placeFunc
	status      *status
	connections int

	mu         sync.Mutex
	skus       map[string]*sku
	turns      []*sku // the first one is next
	copies     copies
	running    int // calls
	probes     int // running repeats that are likely to wait: patient ones, and those of blocked SKUs
	patient    int // running repeats that may wait long for a lock
	lastCallAt time.Time
	wakeUp     *time.Timer // starts the repeats that have become due
	finished   sync.WaitGroup
}

// sku holds the messages of one activity and SKU. Messages that do not name theirs share one.
type sku struct {
	key     string
	waiting []*delivery
	copies  list.List // of *messageCopy; the first one is next
	running int

	blocked bool
	decided int // orders and refusals, which show that calls get through

	// repeating counts the running repeats that are not patient. Their limit is 1, plus the successes since the last failure.
	repeating, successes int
}

// delivery is a message for which RocketMQ awaits an answer.
type delivery struct {
	body      string
	isFirst   bool // no call has failed for this message yet
	committed chan bool
}

// newScheduler starts no call once ctx has ended.
func newScheduler(ctx context.Context, connections int, place placeFunc, status *status) *scheduler {
	s := &scheduler{ctx: ctx, place: place, status: status, connections: connections, skus: map[string]*sku{}, copies: newCopies()}

	s.mu.Lock()
	defer s.mu.Unlock()

	s.wakeUp = time.AfterFunc(repeatInterval, func() {
		s.mu.Lock()
		defer s.mu.Unlock()

		s.startCalls()
	})

	return s
}

// deliver answers whether the message has a committed outcome. A stop leaves a message without one unanswered, so that
// it is delivered again after the exit, and uses no retry.
func (s *scheduler) deliver(body string, redelivered bool) <-chan bool {
	key := gjson.Get(body, "activity_id").String() + ":" + gjson.Get(body, "sku_id").String()

	s.mu.Lock()
	defer s.mu.Unlock()

	k := s.skus[key]
	if k == nil {
		k = &sku{key: key}
		s.skus[key] = k
		s.turns = append(s.turns, k)
	}

	d := &delivery{body: body, isFirst: !redelivered && !s.copies.has(body), committed: make(chan bool, 1)}
	if k.blocked {
		s.fail(k, d, errHeldBack)
	} else {
		k.waiting = append(k.waiting, d)
	}

	s.startCalls()

	return d.committed
}

// fail leaves the message to RocketMQ, and keeps a copy.
func (s *scheduler) fail(k *sku, d *delivery, err error) {
	if s.ctx.Err() != nil {
		return
	}

	s.status.reportRetry(d.body, err, d.isFirst)
	s.copies.keep(k, d.body, timedOut(err))
	s.copies.trim(s.turns)

	d.committed <- false
}

// startCalls gives each free connection to the next SKU that can use it.
func (s *scheduler) startCalls() {
	if s.ctx.Err() != nil {
		return
	}

	for passed := 0; s.running < s.connections && passed < len(s.turns); {
		k := s.turns[0]
		s.turns = s.turns[1:]

		if k.running+len(k.waiting)+k.copies.Len() == 0 {
			delete(s.skus, k.key)
			continue
		}

		s.turns = append(s.turns, k)
		passed++

		if s.startRepeat(k) || s.startDelivery(k) {
			passed = 0
		}
	}

	if s.copies.bytes > 0 {
		s.wakeUp.Reset(repeatInterval)
	}
}

func (s *scheduler) startDelivery(k *sku) bool {
	if len(k.waiting) == 0 {
		return false
	}

	d := k.waiting[0]
	k.waiting = k.waiting[1:]

	s.startCall(k, d.body, shortLockWait, func(err error) {
		if err != nil {
			s.fail(k, d, err)
			return
		}

		d.committed <- true
	})

	return true
}

// startRepeat leaves half of the connections to the SKUs that are not waiting for anything.
func (s *scheduler) startRepeat(k *sku) bool {
	c := s.copies.due(k)
	if c == nil {
		return false
	}

	// A row that others hold for seconds at a time is only won by keeping a place in its queue.
	mayProbe := s.probes < max(1, s.connections/2)
	patient := c.timedOut && mayProbe && s.patient < max(1, s.connections/4)
	probe := patient || k.blocked

	if (probe && !mayProbe) || (!patient && k.repeating > k.successes) {
		return false
	}

	lockWait := shortLockWait
	if patient {
		lockWait = statementTimeout
	}

	count := func(change int) {
		if probe {
			s.probes += change
		}

		if patient {
			s.patient += change
		} else {
			k.repeating += change
		}
	}

	count(1)
	s.copies.begin(c)

	s.startCall(k, c.body, lockWait, func(err error) {
		count(-1)
		s.copies.end(c, err)

		k.successes++
		if err != nil {
			k.successes = 0
		}
	})

	return true
}

// startCall calls done with the scheduler locked.
func (s *scheduler) startCall(k *sku, body string, lockWait time.Duration, done func(error)) {
	s.running++
	k.running++
	s.lastCallAt = time.Now()
	decidedBefore := k.decided

	s.finished.Go(func() {
		outcome, err := s.place(s.ctx, body, lockWait)

		s.mu.Lock()
		defer s.mu.Unlock()

		s.running--
		k.running--

		if err == nil {
			s.status.countCommit(outcome)
			s.copies.forget(body)
		}

		done(err)

		switch {
		case outcome == outcomeOrdered || outcome == outcomeRefused: // The other outcomes never reach the stock row.
			k.decided++
			k.blocked = false
		case timedOut(err) && k.decided == decidedBefore:
			s.block(k)
		}

		s.startCalls()
	})
}

// block fails the waiting deliveries, or they would fill the library's buffers and keep other SKUs' messages out.
func (s *scheduler) block(k *sku) {
	k.blocked = true

	for _, d := range k.waiting {
		s.fail(k, d, errHeldBack)
	}

	k.waiting = nil
}

// checkProgress fails while every connection is stuck in a call, because the buyers of all SKUs then wait.
func (s *scheduler) checkProgress() error {
	s.mu.Lock()
	defer s.mu.Unlock()

	if s.running < s.connections || time.Since(s.lastCallAt) < maxStall {
		return nil
	}

	return errors.New("all of consumer.connections are waiting for PostgreSQL. " + lockAdvice)
}

// drain waits for the running calls. The scheduler's context must have ended.
func (s *scheduler) drain() {
	s.mu.Lock() // Whoever is starting a call has not seen the end of the context.
	s.wakeUp.Stop()
	s.mu.Unlock()

	s.finished.Wait()
}
