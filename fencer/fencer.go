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

	"github.com/seckill/reconciler/fencer/earlyrecovery"
	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// Resender sends lost messages again.
type Resender interface {
	Resend(ctx context.Context, cases []worker.Case, tally *worker.Tally)
	Refusals(id string) int64
}

// Fencer settles expired reservations.
type Fencer struct {
	worker.Worker

	Messages earlyrecovery.Messages
	Settler  earlyrecovery.Settler
	Resender Resender
	// Silence checks for a faulty consumer before row 14 releases anything.
	Silence worker.SanityChecks
}

// Pass settles the due members of reservation_expiry.
func (f *Fencer) Pass(ctx context.Context) (*worker.Tally, error) {
	return f.Through(ctx, reservation.ReservationExpiry, func(ctx context.Context, pages []reservation.Page, tally *worker.Tally) {
		f.settle(ctx, f.Inputs(ctx, pages, tally), tally)
	})
}

func (f *Fencer) settle(ctx context.Context, inputs []reservation.Input, tally *worker.Tally) {
	cases := make([]worker.Case, len(inputs))
	for i := range inputs {
		cases[i] = worker.Decide(inputs[i], reservation.ReservationExpiry, tally)
	}
	cases = f.Controlled(ctx, cases, tally) // also in mode observe, so that a wrong set-up shows before it does harm
	cases, unchecked := f.Silence.Hold(ctx, cases, tally)
	tally.Did(worker.DoneHalted, len(unchecked))
	f.Actor.Defer(ctx, unchecked, tally)
	// A hold may have begun while the evidence was gathered.
	held, err := f.Scopes.Held(ctx)
	if err != nil {
		tally.Failed(fmt.Errorf("read which scopes are held: %w", err))
		return
	}
	_, cases = worker.Split(cases, func(c *worker.Case) bool { return held[c.Input.Member.Scope] })
	settles, cases := worker.SplitByVerb(cases, reservation.VerbRelease, reservation.VerbCompensate, reservation.VerbConfirm)
	unsent, cases := worker.SplitByVerb(cases, reservation.VerbSend)
	resends, simple := worker.SplitByVerb(cases, reservation.VerbResend)
	f.Actor.Carry(ctx, simple, tally)
	f.leaveToScanner(ctx, unsent, tally)
	if !f.Actor.Observe.Now(ctx) {
		f.Resender.Resend(ctx, resends, tally)
		f.Settler.Settle(ctx, settles, tally)
	}
}

// leaveToScanner puts unsent members back into send_pending if they are missing there.
func (f *Fencer) leaveToScanner(ctx context.Context, cases []worker.Case, tally *worker.Tally) {
	_, missing := worker.Split(cases, func(c *worker.Case) bool { return c.Member().InPending })
	f.Actor.Reindex(ctx, missing, tally)
	f.Actor.Defer(ctx, cases, tally)
}

// Inputs gathers the evidence for the members of the pages. It changes nothing.
func (f *Fencer) Inputs(ctx context.Context, pages []reservation.Page, tally *worker.Tally) []reservation.Input {
	var ids []string
	for _, page := range pages {
		ids = append(ids, page.NeedOrders()...)
	}
	orders := worker.ReadOrders(ctx, f.Claims, ids, tally)
	policy := f.Policy()
	inputs := make([]reservation.Input, 0, len(ids))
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
func (f *Fencer) addMessages(ctx context.Context, inputs []reservation.Input, tally *worker.Tally) {
	var queries []reservation.MessageQuery
	var ids []string
	var need []int
	nowMS := int64(0)
	for i, in := range inputs {
		if reservation.NeedsMessages(in) {
			need = append(need, i)
			ids = append(ids, in.Member.ID)
			queries = append(queries, in.Member.InScope().MessageQuery())
			nowMS = max(nowMS, in.NowMS)
		}
	}
	if len(need) == 0 {
		return
	}
	messages := f.Messages.Gather(ctx, nowMS, queries)
	orders := worker.ReadOrders(ctx, f.Claims, ids, tally)
	for _, i := range need {
		inputs[i].Messages = messages[inputs[i].Member.Reservation.MessageID]
		inputs[i].Orders = orders.Of(inputs[i].Member)
	}
}
