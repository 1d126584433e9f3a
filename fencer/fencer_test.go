package fencer

import (
	"context"
	"errors"
	"testing"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

var (
	scopeA = reservation.Scope{ActivityID: "a", SKUID: "s", Version: 1}
	scopeB = reservation.Scope{ActivityID: "a", SKUID: "s", Version: 1, Bucket: 1}
)

// sources are PostgreSQL and RocketMQ for one expired reservation whose message was consumed.
type sources struct {
	record         reservation.Record
	err            error
	whileGathering func()
}

func (s *sources) Records(context.Context, []string) (map[string]reservation.Record, error) {
	return map[string]reservation.Record{"r": s.record}, s.err
}

func (s *sources) Gather(context.Context, int64, []reservation.MessageQuery) map[string]reservation.MessageEvidence {
	s.whileGathering()
	return map[string]reservation.MessageEvidence{"m": {State: reservation.MessageConsumed}}
}

func (*sources) Resend(context.Context, []worker.Case, *worker.Tally) {}

func (*sources) Refusals(string) int64 { return 0 }

// orders is the evidence on which the fencer would decide.
func (s *sources) orders(ctx context.Context) reservation.OrderState {
	f := &Fencer{Messages: s, Resender: s}
	f.Claims, f.Policy = s, func() reservation.Policy { return reservation.Policy{} }
	expired := reservation.Reservation{Status: reservation.StatusEnqueued, MessageID: "m", ExpiresAtMS: 1}
	page := reservation.Page{NowMS: 2, Members: []reservation.Member{{ID: "r", Reservation: expired}}}
	return f.Inputs(ctx, []reservation.Page{page}, worker.NewTally())[0].Orders.State
}

func TestAnOrderMadeWhileMessagesAreReadIsSeen(t *testing.T) {
	s := &sources{}
	s.whileGathering = func() { s.record.Orders = []reservation.Order{{OrderID: "o", Active: true, StatusKnown: true}} }
	if got := s.orders(t.Context()); got != reservation.OrderExists {
		t.Errorf("the orders are %v, want %v", got, reservation.OrderExists)
	}
}

func TestUnreadableOrdersAreUnknown(t *testing.T) {
	s := &sources{}
	s.whileGathering = func() { s.err = errors.New("PostgreSQL is away") }
	if got := s.orders(t.Context()); got != reservation.OrderUnknown {
		t.Errorf("the orders are %v, want %v", got, reservation.OrderUnknown)
	}
}

// holdOnA holds scope A, and collects what reaches the compensator.
type holdOnA struct {
	worker.Scopes
	settled []reservation.Scope
}

func (*holdOnA) Held(context.Context) (map[reservation.Scope]bool, error) {
	return map[reservation.Scope]bool{scopeA: true}, nil
}

func (h *holdOnA) Settle(_ context.Context, cases []worker.Case, _ *worker.Tally) {
	h.settled = worker.ScopesOf(cases)
}

func TestAHoldStopsARoundThatHasItsEvidence(t *testing.T) {
	h, inputs := &holdOnA{}, make([]reservation.Input, 2)
	for i, scope := range []reservation.Scope{scopeA, scopeB} {
		inputs[i].Member = reservation.Member{Scope: scope, Reservation: reservation.Reservation{Status: reservation.StatusReleasePending}}
		inputs[i].Orders.State = reservation.OrderNone
	}
	f := &Fencer{Actor: &worker.Actor{}, Scopes: h, SanityChecks: holdNone{}, Settler: h, Resender: &sources{}, Silence: holdNone{}}
	if f.settle(t.Context(), inputs, worker.NewTally()); len(h.settled) != 1 || h.settled[0] != scopeB {
		t.Errorf("released in %v, want only the scope that is not held", h.settled)
	}
}

// holdAll is a sanity check that fails for every case.
type holdAll struct{}

func (holdAll) Hold(_ context.Context, cases []worker.Case, _ *worker.Tally) (free, held []worker.Case) {
	return nil, cases
}

type holdNone struct{}

func (holdNone) Hold(_ context.Context, cases []worker.Case, _ *worker.Tally) (free, held []worker.Case) {
	return cases, nil
}

func TestEitherCheckHoldsARelease(t *testing.T) {
	for name, c := range map[string]struct {
		sanityChecks, silence worker.SanityChecks
		released              int
	}{
		"both pass":            {holdNone{}, holdNone{}, 1},
		"a sanity check fails": {holdAll{}, holdNone{}, 0},
		"too many are silent":  {holdNone{}, holdAll{}, 0},
	} {
		h := &holdOnA{}
		f := &Fencer{Settler: h, Resender: &sources{}}
		f.Actor, f.Scopes = &worker.Actor{Effects: noEffects{}}, h
		f.SanityChecks = c.sanityChecks
		f.Silence = c.silence
		var in reservation.Input
		in.Member = reservation.Member{Scope: scopeB, Reservation: reservation.Reservation{Status: reservation.StatusReleasePending}}
		in.Orders.State = reservation.OrderNone
		if f.settle(t.Context(), []reservation.Input{in}, worker.NewTally()); len(h.settled) != c.released {
			t.Errorf("%s: %d released, want %d", name, len(h.settled), c.released)
		}
	}
}

// noEffects is a Redis that accepts the deferral of held cases.
type noEffects struct{}

func (noEffects) Apply(context.Context, [][]reservation.Effect) [][]reservation.Applied { return nil }
