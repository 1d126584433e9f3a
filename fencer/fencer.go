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
