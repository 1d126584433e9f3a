// Package fencer settles expired reservations: the due members of reservation_expiry.
//
// It gathers the evidence, applies the decision table of docs/learn/protocol.md, and hands releases to the
// compensator in the same pass. The [Refencer] restores the fences that a failover or restore of PostgreSQL
// has lost.
//
// The package is a part of the daemon and no library: its signatures name types that other modules cannot import.
package fencer

import (
	"context"
	"fmt"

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
	cases := make([]pass.Case, len(inputs))
	for i := range inputs {
		cases[i] = pass.Decide(inputs[i], reservation.ReservationExpiry, tally)
	}
	cases = f.Controlled(ctx, cases, tally) // also in mode observe, so that a wrong set-up shows before it does harm
	// A hold may have begun while the evidence was gathered.
	held, err := f.Scopes.Held(ctx)
	if err != nil {
		tally.Failed(fmt.Errorf("read which scopes are held: %w", err))
		return
	}
	_, cases = pass.Split(cases, func(c *pass.Case) bool { return held[c.Input.Member.Scope] })
	settles, cases := pass.WithVerb(cases, reservation.VerbRelease, reservation.VerbCompensate, reservation.VerbConfirm)
	unsent, cases := pass.WithVerb(cases, reservation.VerbSend)
	resends, simple := pass.WithVerb(cases, reservation.VerbResend)
	f.Actor.Carry(ctx, simple, tally)
	f.leaveToScanner(ctx, unsent, tally)
	if !f.Actor.Observe.Now(ctx) {
		f.Resender.Resend(ctx, resends, tally)
		f.Settler.Settle(ctx, settles, tally)
	}
}

// leaveToScanner puts unsent members back into send_pending if they are missing there.
func (f *Fencer) leaveToScanner(ctx context.Context, cases []pass.Case, tally *pass.Tally) {
	_, missing := pass.Split(cases, func(c *pass.Case) bool { return c.Member().InPending })
	f.Actor.Reindex(ctx, missing, tally)
	f.Actor.Defer(ctx, cases, tally)
}
