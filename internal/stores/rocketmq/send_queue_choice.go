package rocketmq

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/apache/rocketmq-client-go/v2/primitive"
)

// How long a broker that failed is left alone: doubled with each failure in a row.
const (
	shortestRest = time.Second
	longestRest  = 30 * time.Second
)

// staleRoute is how long the library may keep a route: it reads it every 30 s, perhaps from a proxy's cache.
const staleRoute = 90 * time.Second

// attempt is one send that the library is working on.
type attempt struct {
	ctx      context.Context //nolint:containedctx // the library does not hand it to a selector
	broker   string          // set by the selector
	heldBack string          // the cause, while the selector finds no broker
}

type brokerState struct {
	inFlight  int
	proven    bool // answered since it last failed
	failures  int  // in a row
	restUntil time.Time
	restCause string
	turn      int // picks its queues in turn
	// goneQueue is one that it has refused. Until shrunkUntil, a route that still has it is stale.
	goneQueue   int
	shrunkUntil time.Time
}

// healthSelector picks the queue of each message, so that a broker that is down
// or hangs costs the others as little as possible: the library dials under one
// mutex and knows no such thing as a broker's health.
//
//   - The broker with the fewest sends under way is taken, so sends pile up on
//     no broker that does not answer.
//   - A broker that has not answered since its last failure gets one send at a
//     time: only one dial at a time can hold up the others, for DialTimeout.
//   - A broker that failed rests, longer each time. If all rest, the message is
//     not sent at all.
type healthSelector struct {
	mu       sync.Mutex
	brokers  map[string]*brokerState
	attempts map[*primitive.Message]*attempt
	changed  chan struct{} // closed and replaced when an attempt ends
	turn     int
}

func newHealthSelector() *healthSelector {
	return &healthSelector{
		brokers:  make(map[string]*brokerState),
		attempts: make(map[*primitive.Message]*attempt),
		changed:  make(chan struct{}),
	}
}

// begin registers a message before the library gets it.
func (s *healthSelector) begin(ctx context.Context, msg *primitive.Message) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.attempts[msg] = &attempt{ctx: ctx}
}

// end records the result of an attempt. Only the first call counts.
func (s *healthSelector) end(msg *primitive.Message, result SendResult) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.attempts[msg]
	if a == nil {
		return
	}
	delete(s.attempts, msg)
	if a.broker != "" {
		state := s.state(a.broker)
		state.inFlight--
		state.learn(result)
	}
	close(s.changed)
	s.changed = make(chan struct{})
}

func (b *brokerState) learn(result SendResult) {
	switch result.Cause {
	case CauseDialFailed, CauseSendTimeout, CauseConnectionLost, CauseNoRoute:
		b.proven, b.restCause = false, result.Cause
		if now := time.Now(); !now.Before(b.restUntil) { // sends that fail together are one failure
			b.restUntil = now.Add(min(shortestRest<<min(b.failures, 10), longestRest))
			b.failures++
		}
	case CauseBrokerBusy, CauseNoPermission, CauseTopicMissing, CauseQueueGone, CauseTopicType:
		b.proven, b.restCause = true, result.Cause
		b.restUntil = time.Now().Add(shortestRest)
	case CauseNotSent, CauseNotPermitted:
	default:
		b.proven, b.failures, b.restUntil = true, 0, time.Time{}
	}
}

func (s *healthSelector) state(broker string) *brokerState {
	state := s.brokers[broker]
	if state == nil {
		state = &brokerState{}
		s.brokers[broker] = state
	}
	return state
}

// noteGone notes that the message's broker lacks a queue of the route.
func (s *healthSelector) noteGone(msg *primitive.Message, queue int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.attempts[msg]
	if a == nil || a.broker == "" {
		return
	}
	state := s.state(a.broker)
	state.goneQueue, state.shrunkUntil = queue, time.Now().Add(staleRoute)
}

func (s *healthSelector) picked(msg *primitive.Message) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.attempts[msg]
	return a != nil && a.broker != ""
}

// Select implements the library's QueueSelector. nil makes the library fail
// with "route info not found" before it sends anything.
func (s *healthSelector) Select(msg *primitive.Message, queues []*primitive.MessageQueue, _ string) *primitive.MessageQueue {
	for {
		queue, wait, ctx := s.pick(msg, queues)
		if queue != nil || wait == nil {
			return queue
		}
		select {
		case <-wait:
		case <-ctx.Done():
			return nil
		}
	}
}

// pick returns a queue, or a channel to wait on while a broker is being tried. If both are nil, the message is not
// sent.
func (s *healthSelector) pick(msg *primitive.Message, queues []*primitive.MessageQueue) (*primitive.MessageQueue, <-chan struct{}, context.Context) {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.attempts[msg]
	if a == nil || a.ctx.Err() != nil {
		return nil, nil, nil // given up meanwhile: a write past its deadline would close the shared connection
	}
	if a.broker != "" { // handed over again: that one has stored nothing
		s.state(a.broker).inFlight--
		a.broker = ""
	}
	best, trial := s.bestBroker(queues)
	switch {
	case best != "":
		state := s.state(best)
		state.inFlight++
		state.turn++
		a.broker = best
		return state.next(queues, best), nil, nil
	case trial:
		a.heldBack = CauseSendTimeout // if the trial does not end in time
		return nil, s.changed, a.ctx
	default:
		a.heldBack = s.restCause(queues)
		return nil, nil, nil
	}
}

// bestBroker returns the usable broker with the fewest sends in flight. trial is set if an unproven broker has a
// send in flight.
func (s *healthSelector) bestBroker(queues []*primitive.MessageQueue) (best string, trial bool) {
	now := time.Now()
	s.turn++ // among equals, another one each time
	for i := range queues {
		name := queues[(i+s.turn)%len(queues)].BrokerName
		state := s.state(name)
		switch {
		case now.Before(state.restUntil):
		case !state.proven && state.inFlight > 0:
			trial = true
		case best == "" || state.inFlight < s.state(best).inFlight:
			best = name
		}
	}
	return best, trial
}

// next returns the broker's queue whose turn it is. While some are gone, that is the first: which of the others are
// left is not known.
func (b *brokerState) next(queues []*primitive.MessageQueue, broker string) *primitive.MessageQueue {
	var own []*primitive.MessageQueue
	for _, queue := range queues {
		if queue.BrokerName == broker {
			own = append(own, queue)
		}
	}
	if time.Now().Before(b.shrunkUntil) && len(own) > b.goneQueue {
		return own[0]
	}
	return own[b.turn%len(own)]
}

// heldBack is why the selector gave the message to no broker; "" if it did, or
// was never asked.
func (s *healthSelector) heldBack(msg *primitive.Message) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if a := s.attempts[msg]; a != nil && a.broker == "" {
		return a.heldBack
	}
	return ""
}

// restCause returns the cause of the first broker by name, so that one outage opens one task.
func (s *healthSelector) restCause(queues []*primitive.MessageQueue) string {
	if len(queues) == 0 {
		return ""
	}
	first := slices.MinFunc(queues, func(a, b *primitive.MessageQueue) int { return cmp.Compare(a.BrokerName, b.BrokerName) })
	return s.state(first.BrokerName).restCause
}
