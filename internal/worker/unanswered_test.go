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
