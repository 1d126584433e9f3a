package worker

import (
	"context"
	"fmt"

	"github.com/seckill/reconciler/reservation"
)

// Early carries out the decisions of the early check and of the fast pass.
type Early struct {
	*Worker

	// Paused reports whether an operator has paused a job. Nothing is done that the paused job would do.
	Paused  func(ctx context.Context, job string) bool
	Settler interface {
		Settle(ctx context.Context, cases []Case, tally *Tally)
	}
	Sender interface {
		SendEarly(ctx context.Context, cases []Case, tally *Tally)
	}
}

// Forbidden reports whether the mode or a pause forbids every change.
func (e Early) Forbidden(ctx context.Context) bool {
	return e.Actor.Observe.Now(ctx) || e.Paused(ctx, JobFencer)
}

// Carry releases, resends and confirms, in that order. It drops the cases that a pause, a sanity check or a hold forbids.
func (e Early) Carry(ctx context.Context, cases []Case, tally *Tally) {
	if len(cases) == 0 || e.Forbidden(ctx) {
		return
	}

	if releases, others := Split(cases, (*Case).Releases); len(releases) > 0 && e.Paused(ctx, JobCompensator) {
		cases = others
	}

	cases, _ = ApplySanityChecks(ctx, e.Worker, cases, tally)

	held, err := e.Scopes.Held(ctx) // a hold may have begun while the evidence was gathered
	if err != nil {
		tally.Failed(fmt.Errorf("read which scopes are held: %w", err))
		return
	}

	_, cases = Split(cases, func(c *Case) bool { return held[c.Input.Member.Scope] })
	for i := range cases {
		tally.Decided(cases[i].Member(), cases[i].Action, false)
	}

	rejected, cases := SplitByVerb(cases, reservation.VerbCompensate)
	lost, ordered := SplitByVerb(cases, reservation.VerbResend)

	e.Settler.Settle(ctx, rejected, tally)
	e.Sender.SendEarly(ctx, lost, tally)
	e.Actor.Carry(ctx, ordered, tally)
}
