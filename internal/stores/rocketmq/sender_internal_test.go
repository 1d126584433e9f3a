package rocketmq

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	rmq "github.com/apache/rocketmq-client-go/v2"
	"github.com/apache/rocketmq-client-go/v2/primitive"
	"golang.org/x/time/rate"

	"github.com/seckill/reconciler/internal/config"
)

// playedProducer answers sends as a test says.
type playedProducer struct {
	rmq.Producer
	send func(msg *primitive.Message) (*primitive.SendResult, error)
}

func (p playedProducer) SendSync(_ context.Context, msgs ...*primitive.Message) (*primitive.SendResult, error) {
	return p.send(msgs[0])
}

func playedSender(send func(s *Sender, msg *primitive.Message) (*primitive.SendResult, error)) *Sender {
	s := &Sender{cfg: setup{RocketMQ: config.RocketMQ{Topic: "t", SendTimeout: time.Hour}}, selector: newHealthSelector(), producer: &keyedProducer{started: true}}
	s.producer.Producer = playedProducer{send: func(msg *primitive.Message) (*primitive.SendResult, error) { return send(s, msg) }}
	return s
}

// A finished attempt also ends its context. That must not count as a time-out, however late the waiting caller looks.
func TestAnAnsweredSendHasNotTimedOut(t *testing.T) {
	t.Parallel()
	s := playedSender(func(*Sender, *primitive.Message) (*primitive.SendResult, error) {
		return &primitive.SendResult{Status: primitive.SendOK}, nil
	})
	var senders sync.WaitGroup
	for range 8 {
		senders.Go(func() {
			for range 5000 {
				if r := s.sendOne(t.Context(), Outgoing{MessageID: "m"}); r.Outcome != Stored {
					t.Errorf("%s, %s: %v", r.Outcome, r.Cause, r.Err)
					return
				}
			}
		})
	}
	senders.Wait()
}

// The library learns a new broker's queues a moment before its address.
// A message that it refuses meanwhile was not sent, and is handed over again. No broker is blamed.
func TestASendWaitsForTheAddressOfItsBroker(t *testing.T) {
	t.Parallel()
	queues := []*primitive.MessageQueue{{Topic: "t", BrokerName: "a"}, {Topic: "t", BrokerName: "b"}}
	refusal := errors.New("topic=t route info not found")
	for name, test := range map[string]struct {
		refusals int64 // by the library, after it has picked a broker
		resting  bool  // no broker may be picked
		want     Outcome
		calls    func(n int64) bool
	}{
		"a moment":   {refusals: 3, want: Stored, calls: func(n int64) bool { return n == 4 }},
		"for good":   {refusals: 1 << 40, want: Unavailable, calls: func(n int64) bool { return n > 1 && n < 20 }},
		"no broker":  {resting: true, want: Unavailable, calls: func(n int64) bool { return n == 1 }},
		"not at all": {want: Stored, calls: func(n int64) bool { return n == 1 }},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var calls atomic.Int64
			s := playedSender(func(s *Sender, msg *primitive.Message) (*primitive.SendResult, error) {
				n := calls.Add(1)
				if queue := s.selector.Select(msg, queues, ""); queue == nil || n <= test.refusals {
					return nil, refusal
				}
				return &primitive.SendResult{Status: primitive.SendOK}, nil
			})
			if test.resting {
				for _, queue := range queues {
					s.selector.state(queue.BrokerName).restUntil = time.Now().Add(time.Hour)
				}
			}
			if r := s.sendOne(t.Context(), Outgoing{MessageID: "m"}); r.Outcome != test.want || !test.calls(calls.Load()) {
				t.Errorf("%s after %d calls: %s, %v", r.Outcome, calls.Load(), r.Cause, r.Err)
			}
			s.inFlight.Wait()
			for _, queue := range queues {
				state := s.selector.state(queue.BrokerName)
				if state.inFlight != 0 {
					t.Errorf("%d sends to %s are under way", state.inFlight, queue.BrokerName)
				}
				if test.want == Stored && state.failures > 0 {
					t.Errorf("%s is at fault", queue.BrokerName)
				}
			}
		})
	}
}

// Permit is asked when a message's turn comes, not when its batch begins.
// A refused message is not sent, and the messages behind it do not wait for their turns.
func TestWhatIsNotPermittedIsNotHandedOver(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var calls, asked atomic.Int64
		s := playedSender(func(*Sender, *primitive.Message) (*primitive.SendResult, error) {
			calls.Add(1)
			return &primitive.SendResult{Status: primitive.SendOK}, nil
		})
		s.limiter, s.slots = rate.NewLimiter(10, 1), make(chan struct{}, 1)
		began, handsOff := time.Now(), errors.New("hands off")
		s.Permit = func(context.Context) error {
			asked.Add(1)
			if time.Since(began) > time.Second { // switched while most of the batch waits
				return handsOff
			}
			return nil
		}
		results := s.Send(t.Context(), make([]Outgoing, 256))
		count := map[Outcome]int64{}
		for _, r := range results {
			count[r.Outcome]++
			if r.Outcome == Withheld && (!errors.Is(r.Err, handsOff) || r.Cause != CauseNotPermitted) {
				t.Fatalf("%+v", r)
			}
		}
		if n := calls.Load(); n == 0 || n > 12 || count[Stored] != n || count[Withheld] != 256-n || asked.Load() != n+1 {
			t.Errorf("%d handed over, asked %d times: %v", n, asked.Load(), count)
		}
		if took := time.Since(began); took > 2*time.Second {
			t.Errorf("refusing the others took %s", took)
		}
		if n := len(s.slots); n != 0 {
			t.Errorf("%d slots are taken still", n)
		}
	})
}

// A message that waits for its broker's address is not handed over again once Permit refuses.
func TestAPauseEndsWithThePermit(t *testing.T) {
	t.Parallel()
	var calls atomic.Int64
	queues := []*primitive.MessageQueue{{Topic: "t", BrokerName: "a"}}
	s := playedSender(func(s *Sender, msg *primitive.Message) (*primitive.SendResult, error) {
		calls.Add(1)
		s.selector.Select(msg, queues, "")
		return nil, errors.New("topic=t route info not found")
	})
	s.Permit = func(context.Context) error {
		if calls.Load() == 2 {
			return errors.New("hands off")
		}
		return nil
	}
	if r := s.sendOne(t.Context(), Outgoing{MessageID: "m"}); r.Outcome != Unavailable || calls.Load() != 2 {
		t.Errorf("%s after %d calls: %v", r.Outcome, calls.Load(), r.Err)
	}
	s.inFlight.Wait()
}

func TestASendEndsAtItsTimeoutWhateverTheLibraryDoes(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		answer := make(chan struct{})
		defer close(answer)
		s := playedSender(func(*Sender, *primitive.Message) (*primitive.SendResult, error) {
			<-answer
			return &primitive.SendResult{Status: primitive.SendOK}, nil
		})
		began := time.Now()
		r := s.sendOne(t.Context(), Outgoing{MessageID: "m"})
		if took := time.Since(began); r.Outcome != Unknown || r.Cause != CauseSendTimeout || took != s.cfg.SendTimeout {
			t.Errorf("%+v after %s", r, took)
		}
	})
}

// Tasks are grouped by cause. So messages held back while a broker rests get the cause of its failure.
func TestOneBusyBrokerIsOneCause(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var reached atomic.Int64
		s := playedSender(func(s *Sender, msg *primitive.Message) (*primitive.SendResult, error) {
			if s.selector.Select(msg, []*primitive.MessageQueue{{Topic: "t", BrokerName: "a"}}, "") == nil {
				return nil, errors.New("topic=t route info not found")
			}
			reached.Add(1)
			return nil, errors.New("CODE: 2, DESC: busy")
		})
		for range 5 {
			if r := s.sendOne(t.Context(), Outgoing{MessageID: "m"}); r.Outcome != Unavailable || r.Cause != CauseBrokerBusy {
				t.Errorf("%+v", r)
			}
		}
		if n := reached.Load(); n != 1 {
			t.Errorf("%d sends reached the broker, want 1", n)
		}
	})
}
