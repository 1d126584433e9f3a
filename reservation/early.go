package reservation

import (
	"cmp"
	"time"
)

// This file is early recovery's part of the decision table, with the delays that it must respect. Two feeds bring reservations to it:
// a periodic walk through all undecided ones, and hints at those that have just changed.

// EarlyDelay is how long early recovery leaves a reservation alone. Each feed has its own.
type EarlyDelay struct {
	age    time.Duration // since the send
	settle time.Duration // since the last send attempt, before a resend
}

// RecoversEarly reports whether anything is done before a reservation expires.
func (p Policy) RecoversEarly() bool { return p.FirstLook > 0 }

// ResendsEarly reports whether the policy allows the early resend.
func (p Policy) ResendsEarly() bool { return p.LostMessage == LostMessageResend && p.MaxResends > 0 }

// UsualWait is how long a consumer may take to answer before anything seems wrong.
const UsualWait = 30 * time.Second

// WalkAge is the time from a send until the walk acts. Only the hints act sooner.
func (p Policy) WalkAge() time.Duration { return max(p.FirstLook, UsualWait) }

// WalkDelay is the delay for the reservations that the walk finds.
func (p Policy) WalkDelay() EarlyDelay { return EarlyDelay{age: p.WalkAge(), settle: p.Settle} }

// HintDelay is the delay for the reservations that the hints find. They wait only a fifth of Settle, because that wait
// protects a release, whereas a second copy is harmless.
func (p Policy) HintDelay() EarlyDelay { return EarlyDelay{age: p.FirstLook, settle: p.Settle / 5} }

// Resend is the time from a send to the early resend of its absent message.
func (d EarlyDelay) Resend() time.Duration { return max(d.age, d.settle) }

// PlanEarly returns what early recovery does on the input's evidence, and the Redis time from which it may do so. That
// is NowMS or later. It allows only those actions of [Decide] that neither fence nor open a task. ok is false if
// nothing is to be done before the reservation expires.
func PlanEarly(in Input, delay EarlyDelay) (a Action, atMS int64, ok bool) {
	switch {
	case in.Orders.State == OrderExists, in.Orders.State == OrderRejected:
		a = Decide(in)
		atMS, ok = in.earlyAnswerMS(delay)
	case in.Orders.State != OrderNone: // fenced, contradictory or unread: that is left to the fencer
	case in.Messages.State == MessageAbsent:
		a = in.resend(cmp.Or(in.Messages.Cause, "message_lost"))
		atMS, ok = in.EarlyResendMS(delay)
	case in.Messages.Deleted(): // the consumer may have read it before the broker deleted it, so there is no hurry
		a = in.resend(in.Messages.Cause)
		atMS, ok = in.EarlyResendMS(in.Policy.WalkDelay())
	case in.Messages.State == MessageConsumed:
		// A consumer skips what lands on the offsets that a crashed broker reuses. But it may also have acknowledged
		// the message before it orders, so this gets the walk's time too. Row 14 counts the release, if one follows.
		a = in.act(10, VerbResend, nil, causeConsumed)
		atMS, ok = in.EarlyResendMS(in.Policy.WalkDelay())
	}

	if !ok || a.Task != nil {
		return Action{}, 0, false
	}

	a.DeferMS = in.Member.ExpiryScoreMS // if the action fails, the reservation keeps its place in reservation_expiry

	return a, atMS, true
}

// markGrace is how long a gateway gets to mark its send. A quick consumer often answers before that.
const markGrace = time.Second

// earlyAnswerMS is the time from which an order or a rejection may be recorded in Redis.
func (in Input) earlyAnswerMS(delay EarlyDelay) (atMS int64, ok bool) {
	r := &in.Member.Reservation

	if r.Status == StatusEnqueued {
		return in.beforeExpiry(r.UpdatedAtMS+delay.age.Milliseconds(), true)
	}

	dueMS := r.LastAttemptMS() + delay.age.Milliseconds()
	if r.Status == StatusReserved {
		dueMS = max(dueMS, r.ReservedAtMS+markGrace.Milliseconds())
	}

	return in.beforeExpiry(dueMS, r.Status.Unsent())
}

// EarlyResendMS is the Redis time from which the reservation may get its one early resend, NowMS or later. It needs no
// evidence, so it tells when a search is worth making. ok is false if the reservation gets none.
//
// Every send is on record before it is made, so neither a crash nor a restart leads to a second early one.
// One that no broker took does not count.
func (in Input) EarlyResendMS(delay EarlyDelay) (atMS int64, ok bool) {
	r := &in.Member.Reservation

	unused := r.LastSentAtMS <= r.UpdatedAtMS || in.EarlySendBlocked // UpdatedAtMS is when it became ENQUEUED
	sendable := in.Refusals < in.Policy.MaxRefusals && in.unbuildable() == nil
	dueMS := max(r.UpdatedAtMS+delay.age.Milliseconds(), r.LastAttemptMS()+delay.settle.Milliseconds())

	return in.beforeExpiry(dueMS, r.Status == StatusEnqueued && in.Policy.ResendsEarly() && unused && sendable)
}

// beforeExpiry takes an action's own time and condition, and adds the conditions that hold for all.
func (in Input) beforeExpiry(dueMS int64, allowed bool) (atMS int64, ok bool) {
	m := &in.Member
	atMS = max(dueMS, in.NowMS)

	return atMS, allowed && in.Policy.RecoversEarly() && !m.Missing && m.Malformed == nil && atMS < m.Reservation.ExpiresAtMS
}

// Repeated reports whether the last send was the early resend of a message that had been consumed without a claim.
func (r Reservation) Repeated() bool { return r.RepeatedAtMS > 0 && r.RepeatedAtMS == r.LastSentAtMS }

// AwaitedSinceMS is the time from which the consumer owes an answer. It is [Reservation.LastAttemptMS], except that a
// repeat gives no more time: that would hide a faulty consumer.
func (r Reservation) AwaitedSinceMS() int64 {
	if r.Repeated() {
		r.LastSentAtMS = 0 // any send before the early one preceded UpdatedAtMS
	}

	return r.LastAttemptMS()
}
