package earlyrecovery

import (
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// Release gives back the units of rejected reservations: row 7 of the decision table.
func (h *Hints) Release(ctx context.Context) *worker.Tally {
	tally := worker.NewTally()
	h.refresh(ctx, tally)

	rejected := h.undecided.dueAnswered(reservation.OutcomeRejected, h.brake.engaged())
	for batch := range slices.Chunk(h.permitted(ctx, rejected, tally, worker.JobCompensator), h.Walk.Limits.Batch) {
		h.undecided.attemptAnswers(batch)

		cases := h.decideAnswered(ctx, batch, reservation.OrderRejected, tally)
		cases = h.brake.admit(ctx, h.Postgres, &h.undecided, cases, tally)

		began := time.Now()
		h.actor().act(ctx, cases, tally)

		after := h.read(ctx, refsOfCases(cases), tally)
		h.brake.noteReleases(after, began)
		h.keepOpen(after) // to stop following the released ones
	}

	return tally
}

// Confirm marks the reservations that have an order: row 6 of the decision table.
func (h *Hints) Confirm(ctx context.Context) *worker.Tally {
	tally := worker.NewTally()
	h.refresh(ctx, tally)

	ordered := h.undecided.dueAnswered(reservation.OutcomeOrder, nil)
	for batch := range slices.Chunk(h.permitted(ctx, ordered, tally), h.Walk.Limits.Batch) {
		h.undecided.attemptAnswers(batch)

		cases := h.decideAnswered(ctx, batch, reservation.OrderExists, tally)

		before := tally.Done[worker.DoneOrderCreated]
		h.actor().act(ctx, cases, tally)

		if tally.Done[worker.DoneOrderCreated]-before == len(cases) { // otherwise the next attempt reads which are left
			h.undecided.finish(refsOfCases(cases))
		}
	}

	return tally
}

// decideAnswered returns the decisions for the reservations whose evidence confirms the hint. It postpones those that are too young.
func (h *Hints) decideAnswered(ctx context.Context, refs []reservation.Ref, state reservation.OrderState, tally *worker.Tally) []worker.Case {
	answered, _ := worker.Split(h.readWithOrders(ctx, refs, tally), func(in *reservation.Input) bool { return in.Orders.State == state })

	for _, in := range answered {
		if _, atMS, ok := reservation.PlanEarly(in, in.Policy.HintDelay()); ok && in.NowMS < atMS {
			h.undecided.answerIn(in.Member.ID, time.Duration(atMS-in.NowMS)*time.Millisecond)
		}
	}

	return h.actor().decide(answered)
}
