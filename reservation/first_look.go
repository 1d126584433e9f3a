package reservation

// DecideEarly is the first look of docs/learn/protocol.md: what may be done for an ENQUEUED reservation before it expires.
// It is a part of [Decide] that never fences and asks nobody. ok is false if the reservation is left as it is.
func DecideEarly(in Input) (a Action, ok bool) {
	if !in.firstLookDue() {
		return Action{}, false
	}
	switch {
	case in.Orders.State == OrderExists, in.Orders.State == OrderRejected:
		a = Decide(in)
	case in.Orders.State == OrderNone && in.maySendEarly():
		a = in.resend("message_lost")
	default:
		return Action{}, false
	}
	a.DeferMS = in.Member.ExpiryScoreMS // an effect that fails moves no score
	return a, a.Task == nil && a.Verb != VerbWait
}

func (in Input) firstLookDue() bool {
	m, r := in.Member, in.Member.Reservation
	if in.Policy.FirstLook <= 0 || m.Missing || m.Malformed != nil || r.Status != StatusEnqueued {
		return false
	}
	return in.NowMS >= r.UpdatedAtMS+in.Policy.FirstLook.Milliseconds() && in.NowMS < r.ExpiresAtMS
}

// maySendEarly reports whether the message is proven absent, and has not been sent since the reservation became
// ENQUEUED. Every send is on record before it is made, so neither a crash nor a restart leads to a second early one.
func (in Input) maySendEarly() bool {
	r, p := in.Member.Reservation, in.Policy
	return in.Messages.State == MessageAbsent && in.NowMS >= r.LastAttemptMS()+p.Settle.Milliseconds() &&
		p.LostMessage == LostMessageResend && p.MaxResends > 0 && r.LastSentAtMS <= r.UpdatedAtMS
}
