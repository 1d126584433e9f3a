package consumer

import (
	"container/list"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/tidwall/gjson"
)

const (
	// firstLockWait frees a connection soon enough for the buyers of other SKUs.
	firstLockWait = time.Second
	// maxStall is how long all connections may be busy with the same calls before that is reported.
	maxStall = 5 * time.Second
)

var errHeldBack = errors.New("held back, because the calls for its SKU are timing out")

// placer calls seckill.place_order.
type placer interface {
	// place waits at most lockWait for each lock.
	place(ctx context.Context, body string, lockWait time.Duration) (outcome string, err error)
	// awaitsService reports whether a call is waiting out an outage.
	awaitsService() bool
}

// scheduler shares the connections among the SKUs, which take turns. It has one rule for a failed call: the message
// goes back to RocketMQ, and a copy is repeated from memory, because RocketMQ's delays soon outlast a buyer's patience.
//
// A SKU is blocked once a call has timed out while none of its other calls got through. Its deliveries then fail without
// a call, and only the repeats probe it.
type scheduler struct {
	ctx         context.Context //nolint:containedctx // Deliveries and timers start calls, and have no context.
	orders      placer
	status      *status
	connections int

	mu     sync.Mutex
	skus   map[string]*sku
	copies copies
	// Both lists have every SKU, the longest unserved first. With one list, a busy SKU would decide whose repeat is next.
	deliveryTurns, repeatTurns []*sku

	running    int              // calls
	repeating  [repeatKinds]int // those of them that are repeats
	lastCallAt time.Time
	willWakeUp bool
	callEnded  sync.Cond
}

// sku holds the messages of one activity and SKU. Messages that do not name theirs share one.
type sku struct {
	key     string
	waiting []*delivery
	copies  list.List // of *messageCopy; the first one is next
	running int
	windows [repeatKinds]window

	blocked bool
	decided int // orders and refusals, which show that calls get through
}

func (k *sku) isIdle() bool { return k.running+len(k.waiting)+k.copies.Len() == 0 }

// delivery is a message for which RocketMQ awaits an answer.
type delivery struct {
	body      string
	isFirst   bool // no call has failed for this message yet
	committed chan bool
}

// newScheduler starts no call once ctx has ended.
func newScheduler(ctx context.Context, connections int, orders placer, status *status) *scheduler {
	s := &scheduler{ctx: ctx, orders: orders, status: status, connections: connections, skus: map[string]*sku{}, copies: newCopies()}
	s.callEnded.L = &s.mu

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
		s.deliveryTurns = append(s.deliveryTurns, k)
		s.repeatTurns = append(s.repeatTurns, k)
	}

	d := &delivery{body: body, isFirst: !redelivered && !s.copies.has(body), committed: make(chan bool, 1)}
	if k.blocked && !s.orders.awaitsService() {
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
	s.copies.trim(s.repeatTurns)

	d.committed <- false
}

// startCalls gives each free connection to the next SKU that can use it.
func (s *scheduler) startCalls() {
	if s.ctx.Err() != nil {
		return
	}

	s.forgetIdleSKUs()

	for s.running < s.connections {
		deliveriesWait := slices.ContainsFunc(s.deliveryTurns, func(k *sku) bool { return len(k.waiting) > 0 })
		startRepeat := func(k *sku) bool { return s.startRepeat(k, deliveriesWait) }

		if !takeTurn(s.repeatTurns, startRepeat) && !takeTurn(s.deliveryTurns, s.startDelivery) {
			break
		}
	}

	if s.copies.bytes > 0 && !s.willWakeUp {
		s.willWakeUp = true
		time.AfterFunc(repeatInterval, s.wakeUp)
	}
}

// wakeUp starts the repeats that have become due.
func (s *scheduler) wakeUp() {
	s.mu.Lock()
	defer s.mu.Unlock()

	s.willWakeUp = false
	s.startCalls()
}

// takeTurn moves the first SKU that starts a call to the end, and reports whether there was one.
func takeTurn(turns []*sku, start func(*sku) bool) bool {
	i := slices.IndexFunc(turns, start)
	if i < 0 {
		return false
	}

	served := turns[i]
	copy(turns[i:], turns[i+1:])
	turns[len(turns)-1] = served

	return true
}

func (s *scheduler) forgetIdleSKUs() {
	for _, k := range s.repeatTurns {
		if k.isIdle() {
			delete(s.skus, k.key)
		}
	}

	s.deliveryTurns = slices.DeleteFunc(s.deliveryTurns, (*sku).isIdle)
	s.repeatTurns = slices.DeleteFunc(s.repeatTurns, (*sku).isIdle)
}

func (s *scheduler) startDelivery(k *sku) bool {
	if len(k.waiting) == 0 {
		return false
	}

	d := k.waiting[0]
	k.waiting = k.waiting[1:]

	s.startCall(k, d.body, firstLockWait, func(err error) {
		if err != nil {
			s.fail(k, d, err)
			return
		}

		d.committed <- true
	})

	return true
}

// startCall calls done with the scheduler locked.
func (s *scheduler) startCall(k *sku, body string, lockWait time.Duration, done func(error)) {
	s.running++
	k.running++
	s.lastCallAt = time.Now()
	decidedBefore := k.decided

	go func() {
		outcome, err := s.orders.place(s.ctx, body, lockWait)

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
		s.callEnded.Broadcast()
	}()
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

	return fmt.Errorf("all of consumer.connections are waiting for PostgreSQL. %s", lockAdvice)
}

// drain waits for the running calls. The scheduler's context must have ended.
func (s *scheduler) drain() {
	s.mu.Lock()
	defer s.mu.Unlock()

	for s.running > 0 {
		s.callEnded.Wait()
	}
}
