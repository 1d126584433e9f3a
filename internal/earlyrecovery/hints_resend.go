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

	// The fencer's poll wakes the hints, so a reservation is listed up to two runs late. Its hash then has the exact time.
	minAge := policy.HintDelay().Resend() - 2*h.Every
	beforeMS := h.backlogs.searchBefore(ctx, h.Walk.Consumers, h.undecided.unanswered(minAge))

	due := h.permitted(ctx, h.undecided.dueUnanswered(minAge, beforeMS), tally)
	if len(due) == 0 {
		return tally
	}

	due = due[max(len(due)-h.Walk.Limits.Batch, 0):] // the youngest, because the walk has the others
	h.undecided.attemptSearches(due)

	absent := h.findAbsent(ctx, h.worthSearching(h.read(ctx, due, tally)))
	h.actor().act(ctx, h.decideAbsent(ctx, absent, tally), tally)

	return tally
}

// worthSearching returns the reservations whose resend is due. It postpones or ends the search for the others.
func (h *Hints) worthSearching(inputs []reservation.Input) (due []reservation.Input) {
	for _, in := range inputs {
		r := &in.Member.Reservation

		switch atMS, resends := in.EarlyResendMS(in.Policy.HintDelay()); {
		case r.Status.Unsent() && in.NowMS < r.ExpiresAtMS:
			// A young one is about to be marked by its gateway. An old one waits for the scanner, maybe through an outage.
			age := time.Duration(in.NowMS-r.ReservedAtMS) * time.Millisecond
			h.undecided.searchIn(in.Member.ID, min(age, in.Policy.Settle))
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

// findAbsent returns the reservations whose message is absent. It ends the search for one that was found or deleted,
// so only an unreadable one is tried again.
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
			in.NowMS = before.NowMS // the search says nothing about a send since then
			lost = append(lost, in)
		}
	}

	return h.actor().decide(lost)
}

// walkResends reports whether an absent message is now the walk's, so that the two feeds do not both send it.
// The walk does not search for the messages of POP consumers, whose evidence asks for a probe. Those stay the hints'.
func walkResends(in reservation.Input) bool {
	atMS, resends := in.EarlyResendMS(in.Policy.WalkDelay())
	return resends && atMS <= in.NowMS && in.Messages.Probing == reservation.NoProbe
}
