// Package fencer settles expired reservations: the due members of reservation_expiry.
//
// It gathers the evidence, applies the decision table of docs/protocol.md, and hands releases to the
// compensator in the same pass. The [Gate] is the only way to a fence. The [Refencer] restores the fences
// that a failover or restore of PostgreSQL has lost.
package fencer

import (
	"context"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/reservation"
)

// Messages finds messages in RocketMQ by message_id. A message without an answer is UNKNOWN.
type Messages interface {
	Gather(ctx context.Context, nowMS int64, queries []reservation.MessageQuery) map[string]reservation.MessageEvidence
}

// Settler carries out releases, compensations and confirmations.
type Settler interface {
	Settle(ctx context.Context, cases []pass.Case, tally *pass.Tally)
}

// Resender sends lost messages again.
type Resender interface {
	Resend(ctx context.Context, cases []pass.Case, tally *pass.Tally)
	Refusals(id string) int64
}

// Fencer settles expired reservations.
type Fencer struct {
	pass.Worker

	Messages Messages
	Settler  Settler
	Resender Resender
}

// Pass settles the due members of reservation_expiry.
func (f *Fencer) Pass(ctx context.Context) (*pass.Tally, error) {
	return f.Through(ctx, reservation.ReservationExpiry, func(ctx context.Context, pages []reservation.Page, tally *pass.Tally) {
		f.settle(ctx, f.Inputs(ctx, pages, tally), tally)
	})
}

// Inputs gathers the evidence for the members of the pages. It changes nothing.
func (f *Fencer) Inputs(ctx context.Context, pages []reservation.Page, tally *pass.Tally) []reservation.Input {
	var ids []string
	for _, page := range pages {
		ids = append(ids, page.NeedOrders()...)
	}
	orders := pass.ReadOrders(ctx, f.Claims, ids, tally)
	policy := f.Policy()
	var inputs []reservation.Input
	for _, page := range pages {
		for _, m := range page.Members {
			inputs = append(inputs, reservation.Input{
				Member: m, Orders: orders.Of(m), NowMS: page.NowMS,
				Refusals: f.Resender.Refusals(m.ID), Policy: policy,
			})
		}
	}
	f.addMessages(ctx, inputs, tally)
	return inputs
}

// addMessages asks RocketMQ where the decision needs it, and then reads the orders again. A consumer may
// have created one in the meantime.
func (f *Fencer) addMessages(ctx context.Context, inputs []reservation.Input, tally *pass.Tally) {
	var queries []reservation.MessageQuery
	var ids []string
	var need []int
	nowMS := int64(0)
	for i, in := range inputs {
		if reservation.NeedsMessages(in) {
			need = append(need, i)
			ids = append(ids, in.Member.ID)
			queries = append(queries, in.Member.Reservation.MessageQuery())
			nowMS = max(nowMS, in.NowMS)
		}
	}
	if len(need) == 0 {
		return
	}
	messages := f.Messages.Gather(ctx, nowMS, queries)
	orders := pass.ReadOrders(ctx, f.Claims, ids, tally)
	for _, i := range need {
		inputs[i].Messages = messages[inputs[i].Member.Reservation.MessageID]
		inputs[i].Orders = orders.Of(inputs[i].Member)
	}
}

func (f *Fencer) settle(ctx context.Context, inputs []reservation.Input, tally *pass.Tally) {
	var simple, unsent, resends, settles []pass.Case
	for _, in := range inputs {
		c := pass.Decide(in, reservation.ReservationExpiry, tally)
		switch c.Action.Verb {
		case reservation.VerbRelease, reservation.VerbCompensate, reservation.VerbConfirm:
			settles = append(settles, c)
		case reservation.VerbSend:
			unsent = append(unsent, c)
		case reservation.VerbResend:
			resends = append(resends, c)
		default:
			simple = append(simple, c)
		}
	}
	f.Actor.Carry(ctx, simple, tally)
	f.leaveToScanner(ctx, unsent, tally)
	if !f.Actor.Observe.Now(ctx) {
		f.Resender.Resend(ctx, resends, tally)
		f.Settler.Settle(ctx, settles, tally)
	}
}

// leaveToScanner puts unsent members back into send_pending if they are missing there.
func (f *Fencer) leaveToScanner(ctx context.Context, cases []pass.Case, tally *pass.Tally) {
	var missing []pass.Case
	for _, c := range cases {
		if !c.Member().InPending {
			missing = append(missing, c)
		}
	}
	f.Actor.Reindex(ctx, missing, tally)
	f.Actor.Defer(ctx, cases, tally)
}
