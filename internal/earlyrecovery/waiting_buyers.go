package earlyrecovery

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/seckill/reconciler/internal/worker"
	"github.com/seckill/reconciler/reservation"
)

// usualWait is how long a buyer may be without an answer before the walk asks why.
const usualWait = 30 * time.Second

// CountedFrom is the age from which a reservation without an answer counts as a buyer who waits.
func CountedFrom(p reservation.Policy) time.Duration {
	return min(cmp.Or(p.FirstLook, usualWait), usualWait)
}

// Besides the causes of [worker.Wait], a message may have reached the consumer. Then its buyer does not count as waiting.
const (
	declined  = "declined"  // the consumer has acknowledged it, and has written no claim
	delivered = "delivered" // a POP consumer has received it, and its offsets do not show whether it has finished
)

// buyer is what a reservation without a claim waits for.
type buyer struct {
	cause      string
	why        string // of [worker.WaitUnknown]: the cause of the evidence
	group      int
	waited     time.Duration
	left       time.Duration // until the reservation expires
	stuck      bool          // see [reservation.Input.Stuck]
	unanswered worker.Unanswered

	// The result of a search holds until untilMS, and only while the message is not sent again.
	untilMS, attemptMS int64
	passed             int64 // the sum of the group's offsets at that search
	resendMS           int64 // when the early resend needs another search; 0: never
}

func (b buyer) waits() bool { return b.cause != declined && b.cause != delivered }

// note records a buyer for the round's result.
func (r *round) note(in *reservation.Input, b buyer) {
	if in.Member.Reservation.Repeated() { // wherever its copy is: see [worker.UnansweredOf]
		b.cause = declined
	}

	b.waited = time.Duration(in.NowMS-in.Member.Reservation.ReservedAtMS) * time.Millisecond
	b.stuck = in.Stuck()
	b.left = time.Duration(in.Member.Reservation.ExpiresAtMS-in.NowMS) * time.Millisecond

	b.unanswered = worker.UnansweredOf(in)
	// The input lacks message evidence unless this round has searched for it.
	b.unanswered.Consumed = b.cause == declined
	b.unanswered.Queued = b.cause == worker.WaitQueued
	b.unanswered.Unread = b.cause == worker.WaitUnknown

	r.found[refOf(in)] = b
}

// explain tells what a buyer waits for, if that takes no search for the message.
func (r *round) explain(ctx context.Context, in *reservation.Input) (_ buyer, explained bool) {
	res := in.Member.Reservation
	if res.Status.Unsent() {
		return buyer{cause: worker.WaitUnsent}, true
	}

	if res.Repeated() && !in.EarlySendBlocked {
		return buyer{cause: declined}, true
	}

	before := r.buyers[refOf(in)]

	valid := r.stillValid(before, in)
	if valid && !before.waits() {
		return before, true
	}

	switch i, g := r.group(ctx, in.Member.Scope.ActivityID); {
	case g.Unread != "":
		return buyer{cause: worker.WaitUnknown, why: g.Unread}, true
	case r.queued(in, i, g):
		return buyer{cause: worker.WaitQueued, group: i}, true
	case g.Opaque:
		return buyer{cause: delivered}, true
	default:
		mayHaveLeftQueue := before.cause == worker.WaitQueued && (i < 0 || before.passed != g.Passed)
		return before, valid && !mayHaveLeftQueue
	}
}

// group returns an activity's consumer group and its place. A round reads the offsets once, when it first needs them.
func (r *round) group(ctx context.Context, activityID string) (int, worker.Group) {
	if !r.asked {
		r.groups.refresh(ctx, r.Consumers, 0)
		r.asked = true
	}

	return r.groups.of(r.Consumers, activityID)
}

// stillValid reports whether the result of an earlier search is still good enough.
func (r *round) stillValid(b buyer, in *reservation.Input) bool {
	resendDue := b.resendMS > 0 && in.NowMS >= b.resendMS && !r.onlyMeasures(in.Member.Scope)
	return in.NowMS < b.untilMS && b.attemptMS == in.Member.Reservation.LastAttemptMS() && !resendDue
}

// queued reports whether the group's offsets alone put the message into its backlog. Without an mq_position, a
// message is presumed to be there unless it had settled before the oldest waiting one was stored. Such presumptions are
// counted for [groupWatch.doubt].
func (r *round) queued(in *reservation.Input, i int, g worker.Group) bool {
	if g.Lag == 0 {
		return false
	}

	res := in.Member.Reservation
	if awaits, known := g.Awaits(res.Position); known {
		return awaits
	}

	if res.LastAttemptMS()+in.Policy.Settle.Milliseconds() < g.OldestMS {
		return false
	}

	r.presumed[i]++
	return !r.groups.doubted[i]
}

// searched tells what a buyer waits for, by fresh evidence, and for how long that finding holds.
func (r *round) searched(in *reservation.Input) buyer {
	p := in.Policy
	i, g := r.groups.of(r.Consumers, in.Member.Scope.ActivityID)
	b := buyer{untilMS: in.NowMS + p.Recheck.Milliseconds(), attemptMS: in.Member.Reservation.LastAttemptMS(), passed: g.Passed}

	switch in.Messages.State {
	case reservation.MessageConsumed:
		b.cause = declined
		b.untilMS = math.MaxInt64
	case reservation.MessagePending:
		b.cause = worker.WaitQueued
		b.group = i
		b.untilMS = in.NowMS + p.BackoffMax.Milliseconds()
	case reservation.MessageDead:
		b.cause = worker.WaitDead
		b.untilMS = in.NowMS + p.BackoffMax.Milliseconds()
	case reservation.MessageRetrying:
		b.cause = worker.WaitRetrying
	case reservation.MessageAbsent:
		b.cause = worker.WaitLost
	default:
		b.cause = worker.WaitUnknown
		b.why = cmp.Or(in.Messages.Cause, "messages_not_read")
	}

	switch _, atMS, resends := reservation.PlanEarly(*in, p.WalkDelay()); {
	case resends && in.NowMS < atMS:
		b.resendMS = atMS
	case resends: // it is made now, unless a hold or a sanity check prevents that
		b.resendMS = in.NowMS + p.Recheck.Milliseconds()
	}

	if settledMS := b.attemptMS + p.Settle.Milliseconds(); in.NowMS < settledMS { // a copy may still be on its way
		b.untilMS = min(b.untilMS, settledMS)
	}

	return b
}
