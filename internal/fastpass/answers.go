package fastpass

import (
	"context"
	"slices"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// Release gives back the units of rejected reservations: row 7 of the decision table.
func (p *Pass) Release(ctx context.Context) *worker.Tally {
	tally := worker.NewTally()
	p.refresh(ctx, tally)

	rejected := p.undecided.takeAnswered(reservation.OutcomeRejected, p.brake.engaged())
	for batch := range slices.Chunk(rejected, p.Early.Limits.Batch) {
		if !p.mayAct(ctx) {
			break
		}

		cases := p.decideAnswered(ctx, batch, reservation.OrderRejected, tally)
		cases = p.brake.admit(ctx, p.Postgres, &p.undecided, cases, tally)

		began := time.Now()
		p.Early.Carry(ctx, cases, tally)

		after := p.read(ctx, refsOfCases(cases), tally)
		p.brake.noteReleases(after, began)
		p.keepOpen(after)
	}

	return tally
}

// Confirm marks the reservations that have an order: row 6 of the decision table.
func (p *Pass) Confirm(ctx context.Context) *worker.Tally {
	tally := worker.NewTally()
	p.refresh(ctx, tally)

	ordered := p.undecided.takeAnswered(reservation.OutcomeOrder, nil)
	for batch := range slices.Chunk(ordered, p.Early.Limits.Batch) {
		if !p.mayAct(ctx) {
			break
		}

		cases := p.decideAnswered(ctx, batch, reservation.OrderExists, tally)

		before := tally.Done[worker.DoneOrderCreated]
		p.Early.Carry(ctx, cases, tally)

		if tally.Done[worker.DoneOrderCreated]-before == len(cases) { // otherwise the next attempt reads which are left
			p.undecided.finish(refsOfCases(cases))
		}
	}

	return tally
}

// markGrace is how long a gateway gets to mark its send. A quick consumer often answers before that.
const markGrace = time.Second

// decideAnswered returns the decisions for the reservations that have this evidence, except those that need an operator.
func (p *Pass) decideAnswered(ctx context.Context, refs []reservation.Ref, state reservation.OrderState, tally *worker.Tally) (cases []worker.Case) {
	open := p.keepOpen(p.read(ctx, refs, tally))

	for _, in := range p.withOrders(ctx, open, tally) {
		r := &in.Member.Reservation
		awaitsMark := r.Status == reservation.StatusReserved && in.NowMS < r.ReservedAtMS+markGrace.Milliseconds()

		if action := reservation.Decide(in); in.Orders.State == state && action.Task == nil && !awaitsMark {
			action.DeferMS = in.Member.ExpiryScoreMS
			cases = append(cases, worker.Case{Input: in, Action: action, Index: reservation.ReservationExpiry})
		}
	}

	return cases
}
