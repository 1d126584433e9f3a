package earlyrecovery

import (
	"context"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// Resend searches for the messages of unanswered reservations once their resend is due, and sends the absent ones again.
func (h *Hints) Resend(ctx context.Context) *worker.Tally {
	tally := worker.NewTally()

	policy := h.Walk.Policy()
	if !policy.ResendsEarly() {
		return tally
	}

	h.refresh(ctx, tally)

	minAge := policy.HintDelay().Resend() - 2*h.Every // a reservation is listed up to two runs late, and its hash has the exact time
	beforeMS := h.backlogs.searchBefore(ctx, h.Walk.Consumers, h.undecided.unanswered(minAge))

	due := h.undecided.takeUnanswered(minAge, beforeMS, h.Walk.Limits.Batch)
	if len(due) == 0 || !h.mayAct(ctx) {
		return tally
	}

	absent := h.findAbsent(ctx, h.worthSearching(h.read(ctx, due, tally)))
	h.actor().act(ctx, h.decideAbsent(ctx, absent, tally), tally)

	return tally
}

// worthSearching returns the reservations whose resend is due. It postpones or ends the search for the others.
func (h *Hints) worthSearching(inputs []reservation.Input) (due []reservation.Input) {
	for _, in := range inputs {
		r := &in.Member.Reservation
		delay := in.Policy.HintDelay()

		switch atMS, resends := in.EarlyResendMS(delay); {
		case r.Status.Unsent() && in.NowMS < r.ExpiresAtMS: // the scanner sends it
			h.undecided.searchIn(in.Member.ID, delay.Resend())
		case !resends:
			h.undecided.endSearch(in.Member.ID)
		case in.NowMS < atMS:
			h.undecided.searchIn(in.Member.ID, time.Duration(atMS-in.NowMS)*time.Millisecond)
		default:
			due = append(due, in)
		}
	}

	return due
}

// findAbsent returns the reservations whose message is absent. One that is UNKNOWN is tried again later.
func (h *Hints) findAbsent(ctx context.Context, inputs []reservation.Input) (absent []reservation.Input) {
	h.actor().search(ctx, inputs)

	for _, in := range inputs {
		switch {
		case in.Messages.State == reservation.MessageAbsent:
			absent = append(absent, in)
		case in.Messages.State != reservation.MessageUnknown, in.Messages.Deleted():
			h.undecided.endSearch(in.Member.ID)
		}
	}

	return absent
}

// decideAbsent reads both stores again, because a search takes time.
func (h *Hints) decideAbsent(ctx context.Context, absent []reservation.Input, tally *worker.Tally) []worker.Case {
	searched := make(map[string]*reservation.Input, len(absent))
	for i := range absent {
		searched[absent[i].Member.ID] = &absent[i]
	}

	var lost []reservation.Input

	for _, in := range h.readWithOrders(ctx, refsOf(absent), tally) {
		before := searched[in.Member.ID]
		in.Messages = before.Messages

		if walkResends(in) {
			h.undecided.endSearch(in.Member.ID)
		} else if in.Orders.State == reservation.OrderNone {
			in.NowMS = before.NowMS // the absence was true then
			lost = append(lost, in)
		}
	}

	return h.actor().decide(lost)
}

// walkResends reports whether an absent message is now the walk's, so that the two feeds do not both send it.
// Where probes decide, the walk finds no message absent.
func walkResends(in reservation.Input) bool {
	atMS, resends := in.EarlyResendMS(in.Policy.WalkDelay())
	return resends && atMS <= in.NowMS && in.Messages.Probing == reservation.NoProbe
}
