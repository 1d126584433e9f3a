package earlyrecovery

import (
	"context"
	"fmt"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// Messages finds messages in RocketMQ by message_id. One that is missing from the result is UNKNOWN.
type Messages interface {
	Gather(ctx context.Context, nowMS int64, queries []reservation.MessageQuery) map[string]reservation.MessageEvidence
}

// Settler carries out releases, compensations and confirmations.
type Settler interface {
	Settle(ctx context.Context, cases []worker.Case, tally *worker.Tally)
}

// Sender sends a message again before its reservation expires.
type Sender interface {
	SendEarly(ctx context.Context, cases []worker.Case, tally *worker.Tally)
	// Refusals is how often a broker has refused this message.
	Refusals(id string) int64
	// EarlySendBlocked reports whether no broker took the early resend of this message.
	EarlySendBlocked(id string) bool
}

// actor reads, decides and acts for a feed. It has no memory, so the feeds may use it concurrently.
type actor struct {
	worker  *worker.Worker
	paused  func(ctx context.Context, job string) bool
	settler Settler
	sender  Sender

	// These are the feed's own.
	claims   worker.Claims
	messages Messages
	delay    func(reservation.Policy) reservation.EarlyDelay
}

// inputs returns the pages' reservations, without evidence.
func (a actor) inputs(pages []reservation.Page) (inputs []reservation.Input) {
	policy := a.worker.Policy()

	for _, page := range pages {
		for _, m := range page.Members {
			inputs = append(inputs, reservation.Input{
				Member: m, NowMS: page.NowMS, Policy: policy,
				Refusals: a.sender.Refusals(m.ID), EarlySendBlocked: a.sender.EarlySendBlocked(m.ID),
			})
		}
	}

	return inputs
}

// awaitsAnswer reports whether Redis shows neither an order nor a release for the reservation.
func awaitsAnswer(in *reservation.Input) bool {
	status := in.Member.Reservation.Status
	return in.Member.Malformed == nil && (status == reservation.StatusEnqueued || status.Unsent())
}

// readOrders adds PostgreSQL's evidence. Call it again after a search, since a consumer may have answered meanwhile.
func (a actor) readOrders(ctx context.Context, inputs []reservation.Input, tally *worker.Tally) {
	ids := make([]string, len(inputs))
	for i := range inputs {
		ids[i] = inputs[i].Member.ID
	}

	orders := worker.ReadOrders(ctx, a.claims, ids, tally)
	for i := range inputs {
		inputs[i].Orders = orders.Of(inputs[i].Member)
	}
}

// search adds RocketMQ's evidence, in one sweep.
func (a actor) search(ctx context.Context, inputs []reservation.Input) {
	if len(inputs) == 0 {
		return
	}

	var nowMS int64

	queries := make([]reservation.MessageQuery, len(inputs))
	for i := range inputs {
		queries[i] = inputs[i].Member.InScope().MessageQuery()
		nowMS = max(nowMS, inputs[i].NowMS)
	}

	found := a.messages.Gather(ctx, nowMS, queries)
	for i := range inputs {
		inputs[i].Messages = found[inputs[i].Member.Reservation.MessageID]
	}
}

// decide returns the decisions that are due.
func (a actor) decide(inputs []reservation.Input) (cases []worker.Case) {
	for _, in := range inputs {
		if action, atMS, ok := reservation.PlanEarly(in, a.delay(in.Policy)); ok && atMS <= in.NowMS {
			cases = append(cases, worker.Case{Input: in, Action: action, Index: reservation.ReservationExpiry})
		}
	}

	return cases
}

// forbidden reports whether the mode or a pause of the fencer forbids every change.
func (a actor) forbidden(ctx context.Context) bool {
	return a.worker.Actor.Observe.Now(ctx) || a.paused(ctx, worker.JobFencer)
}

// act releases, resends and confirms, in that order. It drops the cases that a pause, a sanity check or a hold forbids,
// and returns the resends.
func (a actor) act(ctx context.Context, cases []worker.Case, tally *worker.Tally) (resent []worker.Case) {
	if len(cases) == 0 || a.forbidden(ctx) {
		return nil
	}

	if releases, others := worker.Split(cases, (*worker.Case).Releases); len(releases) > 0 && a.paused(ctx, worker.JobCompensator) {
		cases = others
	}

	cases, _ = a.worker.SanityChecks.Hold(ctx, cases, tally)

	held, err := a.worker.Scopes.Held(ctx) // a hold may have begun while the evidence was gathered
	if err != nil {
		tally.Failed(fmt.Errorf("read which scopes are held: %w", err))
		return nil
	}

	_, cases = worker.Split(cases, func(c *worker.Case) bool { return held[c.Input.Member.Scope] })
	for i := range cases {
		// The alert about consumed messages counts buyers. A passed message may only be waiting for its retry.
		if c := &cases[i]; (!c.Repeats() || isFirstRepeat(c)) && c.Action.Cause != reservation.CausePassed {
			tally.Decided(c.Member(), c.Action, false)
		}
	}

	rejected, cases := worker.Split(cases, (*worker.Case).Releases)
	lost, ordered := worker.SplitByVerb(cases, reservation.VerbResend)

	a.settler.Settle(ctx, rejected, tally)
	a.sender.SendEarly(ctx, lost, tally)
	a.worker.Actor.Carry(ctx, ordered, tally)

	return lost
}

func isFirstRepeat(c *worker.Case) bool {
	return c.Repeats() && c.Input.Member.Reservation.Early.Consumed == 0
}

func refOf(in *reservation.Input) reservation.Ref {
	return reservation.Ref{Scope: in.Member.Scope, ID: in.Member.ID}
}
