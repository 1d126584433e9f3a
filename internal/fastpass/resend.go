package fastpass

import (
	"context"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// Resend searches for the messages of unanswered reservations once they can count as absent, and sends those again that are.
func (p *Pass) Resend(ctx context.Context) *worker.Tally {
	tally := worker.NewTally()

	policy := p.Early.Policy()
	if policy.LostMessage != reservation.LostMessageResend || policy.MaxResends == 0 {
		return tally
	}

	p.refresh(ctx, tally)

	minAge := policy.Settle - 2*p.Every // a reservation is listed up to two runs late, and its hash has the exact time
	beforeMS := p.backlogs.searchBefore(ctx, p.Consumers, p.undecided.unanswered(minAge))

	due := p.undecided.takeUnanswered(minAge, beforeMS, p.Early.Limits.Batch)
	if len(due) == 0 || !p.mayAct(ctx) {
		return tally
	}

	absent := p.search(ctx, p.settled(ctx, due, tally))
	p.Early.Carry(ctx, p.decideAbsent(ctx, absent, tally), tally)

	return tally
}

// settled returns the reservations that would be resent now if their message were absent.
func (p *Pass) settled(ctx context.Context, refs []reservation.Ref, tally *worker.Tally) (settled []reservation.Input) {
	for _, in := range p.read(ctx, refs, tally) {
		r := &in.Member.Reservation
		settledMS := r.LastAttemptMS() + in.Policy.Settle.Milliseconds()

		supposed := in
		supposed.NowMS = max(in.NowMS, settledMS)
		supposed.Orders.State = reservation.OrderNone
		supposed.Messages.State = reservation.MessageAbsent

		switch _, resends := p.decideResend(supposed); {
		case r.Status.Unsent() && in.NowMS < r.ExpiresAtMS: // the scanner sends it
			p.undecided.searchAt(in.Member.ID, time.Now().Add(in.Policy.Settle))
		case !resends:
			p.undecided.endSearch(in.Member.ID)
		case in.NowMS < settledMS:
			p.undecided.searchAt(in.Member.ID, time.Now().Add(time.Duration(settledMS-in.NowMS)*time.Millisecond))
		default:
			settled = append(settled, in)
		}
	}

	return settled
}

// search returns the reservations whose message is absent. One that is UNKNOWN is tried again later.
func (p *Pass) search(ctx context.Context, inputs []reservation.Input) (absent []reservation.Input) {
	if len(inputs) == 0 {
		return nil
	}

	queries := make([]reservation.MessageQuery, len(inputs))
	for i := range inputs {
		queries[i] = inputs[i].Member.InScope().MessageQuery()
	}

	found := p.Messages.Gather(ctx, inputs[0].NowMS, queries)

	for _, in := range inputs {
		in.Messages = found[in.Member.Reservation.MessageID]

		switch {
		case in.Messages.State == reservation.MessageAbsent:
			absent = append(absent, in)
		case in.Messages.State != reservation.MessageUnknown, in.Messages.Deleted():
			p.undecided.endSearch(in.Member.ID)
		}
	}

	return absent
}

// decideAbsent reads both stores again, because a search takes time.
func (p *Pass) decideAbsent(ctx context.Context, absent []reservation.Input, tally *worker.Tally) (cases []worker.Case) {
	searched := make(map[string]*reservation.Input, len(absent))
	for i := range absent {
		searched[absent[i].Member.ID] = &absent[i]
	}

	open := p.keepOpen(p.read(ctx, refsOf(absent), tally))

	for _, in := range p.withOrders(ctx, open, tally) {
		before := searched[in.Member.ID]
		in.Messages = before.Messages

		if earlyCheckResends(in) {
			p.undecided.endSearch(in.Member.ID)
			continue
		}

		in.NowMS = before.NowMS // the absence was true then

		if action, resends := p.decideResend(in); resends {
			cases = append(cases, worker.Case{Input: in, Action: action, Index: reservation.ReservationExpiry})
		}
	}

	return cases
}

// earlyCheckResends reports whether an absent message is now the early check's, so that the two do not both send it.
// Where probes decide, that check finds no message absent.
func earlyCheckResends(in reservation.Input) bool {
	dueMS := in.Member.Reservation.UpdatedAtMS + in.Policy.FirstLook.Milliseconds()

	return in.NowMS >= dueMS && in.Messages.Probing == reservation.NoProbe
}

// decideResend is the early check's decision, without its delay. It does not repeat a send that no broker took, because
// each attempt counts as a lost message, and would raise that alert.
func (p *Pass) decideResend(in reservation.Input) (_ reservation.Action, resends bool) {
	in.Policy.FirstLook = in.Policy.Settle
	in.Refusals = p.Sends.Refusals(in.Member.ID)

	action, ok := reservation.DecideEarly(in)

	return action, ok && action.Verb == reservation.VerbResend
}
