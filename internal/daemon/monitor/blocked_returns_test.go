package monitor

import (
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/returns"
)

// Cancellations never stop in a busy shop, so only the wait of one and the same order counts.
func TestAReturnIsBlockedOnceItHasWaitedAMinute(t *testing.T) {
	var b blockedReturns
	began := time.Now()
	for i, step := range []struct {
		reason returns.Reason
		ids    []string
		want   int
	}{
		{returns.ReasonStatusLags, []string{"a"}, 0},
		{returns.ReasonStatusLags, []string{"b"}, 0},
		{returns.ReasonSoldAbove, []string{"b", "c"}, 1},
		{returns.ReasonSoldAbove, []string{"b", "c"}, 2},
		{returns.ReasonGrace, []string{"b", "c"}, 0},
		{returns.ReasonGrace, []string{"b", "c"}, 0},
	} {
		units := 0
		for _, blocked := range b.follow([]returns.Wait{{Reason: step.reason, IDs: step.ids}}, began.Add(time.Duration(i)*time.Minute)) {
			units += blocked.Units
		}
		if units != step.want {
			t.Errorf("minute %d: %d units are blocked, want %d", i, units, step.want)
		}
	}
}
