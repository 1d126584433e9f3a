package worker

import (
	"testing"

	"github.com/seckill/reconciler/reservation"
)

func TestSilentAfterAMinuteOrWhenItsReleaseIsDue(t *testing.T) {
	for _, c := range []struct {
		nowMS, expiresAtMS int64
		want               bool
	}{{60_000, 900_000, false}, {60_001, 900_000, true}, {9_999, 1, false}, {10_000, 1, true}} {
		in := reservation.Input{NowMS: c.nowMS, Policy: reservation.DefaultPolicy()}
		in.Member.Reservation.ExpiresAtMS = c.expiresAtMS
		in.Messages.State = reservation.MessageConsumed
		if got := UnansweredOf(&in).Silent(); got != c.want {
			t.Errorf("%+v: %t", c, got)
		}
	}
}

func TestARepeatHidesNoSilence(t *testing.T) {
	for _, state := range []reservation.MessageState{reservation.MessagePending, reservation.MessageRetrying, reservation.MessageUnknown, reservation.MessageConsumed} {
		in := reservation.Input{NowMS: 61_001, Policy: reservation.DefaultPolicy(), Messages: reservation.MessageEvidence{State: state}}
		in.Member.Reservation = reservation.Reservation{
			Status: reservation.StatusEnqueued, UpdatedAtMS: 1000, LastSentAtMS: 31_000, ExpiresAtMS: 900_000,
			Early: reservation.EarlyResends{Consumed: 1, Since: reservation.EarlyConsumed},
		}

		if u := UnansweredOf(&in); !u.Silent() || u.Queued || u.Unread || u.SentAtMS != 1000 {
			t.Errorf("with its copy %s: %+v", state, u)
		}

		in.Member.Reservation.LastSentAtMS = 61_000
		in.Member.Reservation.Early.Since = ""

		if UnansweredOf(&in).Silent() {
			t.Errorf("with its copy %s, it is silent just after an operator's resend", state)
		}
	}
}
