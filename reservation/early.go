package reservation

import (
	"cmp"
	"time"
)

// This file is early recovery's part of the decision table, with all its timing. Two feeds bring reservations to it:
// a periodic walk through all undecided ones, and hints at those that have just changed.

// EarlyDelay is how long early recovery leaves a reservation alone. Each feed has its own.
type EarlyDelay struct {
	enqueued time.Duration // since it became ENQUEUED; 0: an answer counts at once, even before that
	settle   time.Duration // since the last send attempt, before a resend
}

// FollowsHints reports whether early recovery acts ahead of its walk. A shop that has chosen a delay keeps it.
func (p Policy) FollowsHints() bool {
	return !p.FirstLookSet && p.FirstLook == DefaultPolicy().FirstLook
}

// ResendsEarly reports whether the policy allows the early resend.
func (p Policy) ResendsEarly() bool { return p.LostMessage == LostMessageResend && p.MaxResends > 0 }

// WalkDelay is the delay for the reservations that the walk finds.
func (p Policy) WalkDelay() EarlyDelay { return EarlyDelay{enqueued: p.FirstLook, settle: p.Settle} }

// HintDelay is the delay for the reservations that the hints find. It is the walk's where hints are not followed.
func (p Policy) HintDelay() EarlyDelay {
	if !p.FollowsHints() {
		return p.WalkDelay()
	}

	return EarlyDelay{settle: p.Settle}
}

// Resend is the time from a send to the early resend of its absent message.
func (d EarlyDelay) Resend() time.Duration { return max(d.enqueued, d.settle) }

// PlanEarly returns what early recovery does on the input's evidence, and the Redis time from which it may do so. That
// is NowMS or later. It is a part of [Decide] that never fences and opens no task. ok is false if nothing is to be done
// before the reservation expires.
func PlanEarly(in Input, delay EarlyDelay) (a Action, atMS int64, ok bool) {
	switch {
	case in.Orders.State == OrderExists, in.Orders.State == OrderRejected:
		a = Decide(in)
		atMS, ok = in.earlyAnswerMS(delay)
	case in.Orders.State != OrderNone:
	case in.Messages.State == MessageAbsent:
		a = in.resend(cmp.Or(in.Messages.Cause, "message_lost"))
		atMS, ok = in.EarlyResendMS(delay)
	case in.Messages.Deleted(): // the consumer may have it, so it gets the walk's time
		a = in.resend(in.Messages.Cause)
		atMS, ok = in.EarlyResendMS(in.Policy.WalkDelay())
	}

	if !ok || a.Task != nil {
		return Action{}, 0, false
	}

	a.DeferMS = in.Member.ExpiryScoreMS // an effect that fails moves no score

	return a, atMS, true
}

// DecideEarly is what [PlanEarly] allows now, with the walk's delay. ok is false if the reservation is left as it is.
func DecideEarly(in Input) (a Action, ok bool) {
	a, atMS, ok := PlanEarly(in, in.Policy.WalkDelay())
	if !ok || atMS > in.NowMS {
		return Action{}, false
	}

	return a, true
}

// markGrace is how long a gateway gets to mark its send. A quick consumer often answers before that.
const markGrace = time.Second

// earlyAnswerMS is the time from which an order or a rejection may be recorded in Redis.
func (in Input) earlyAnswerMS(delay EarlyDelay) (atMS int64, ok bool) {
	r := &in.Member.Reservation

	switch {
	case delay.enqueued > 0:
		return in.beforeExpiry(r.UpdatedAtMS+delay.enqueued.Milliseconds(), r.Status == StatusEnqueued)
	case r.Status == StatusReserved:
		return in.beforeExpiry(r.ReservedAtMS+markGrace.Milliseconds(), true)
	default:
		return in.beforeExpiry(in.NowMS, r.Status == StatusEnqueued || r.Status.Unsent())
	}
}

// EarlyResendMS is the Redis time from which the reservation may get its one early resend, NowMS or later. It needs no
// evidence, so it tells when a search is worth making. ok is false if the reservation gets none.
//
// Every send is on record before it is made, so neither a crash nor a restart leads to a second early one.
func (in Input) EarlyResendMS(delay EarlyDelay) (atMS int64, ok bool) {
	r := &in.Member.Reservation

	unused := r.LastSentAtMS <= r.UpdatedAtMS || in.EarlySendBlocked
	sendable := in.Refusals < in.Policy.MaxRefusals && in.unbuildable() == nil
	dueMS := max(r.UpdatedAtMS+delay.enqueued.Milliseconds(), r.LastAttemptMS()+delay.settle.Milliseconds())

	return in.beforeExpiry(dueMS, r.Status == StatusEnqueued && in.Policy.ResendsEarly() && unused && sendable)
}

// beforeExpiry adds the conditions that all early actions share to those of one.
func (in Input) beforeExpiry(dueMS int64, allowed bool) (atMS int64, ok bool) {
	m := &in.Member
	atMS = max(dueMS, in.NowMS)

	return atMS, allowed && in.Policy.FirstLook > 0 && !m.Missing && m.Malformed == nil && atMS < m.Reservation.ExpiresAtMS
}
