package sanitycheck

import (
	"testing"

	"github.com/seckill/reconciler/reservation"
)

func TestARepeatDoesNotMakeTheScannersMessageTheGateways(t *testing.T) {
	t.Parallel()

	for sends, want := range map[int64]bool{1: true, 2: false} {
		r := reservation.Reservation{Status: reservation.StatusEnqueued, UpdatedAtMS: 1000, LastSentAtMS: 31_000, RepeatedAtMS: 31_000, SendCount: sends}
		if got := expectedOfGateway(r); got != want {
			t.Errorf("after %d sends by the daemon: %t, want %t", sends, got, want)
		}
	}
}
