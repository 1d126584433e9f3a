package earlyrecovery

import (
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/worker"
)

func TestAGroupIsFollowedOverTime(t *testing.T) {
	var h groupHistory
	began := time.Now()
	for _, step := range []struct {
		second           int
		passed, oldestMS int64
		perSecond        float64
		stuck            int
		online           int
	}{
		{0, 1000, 1, 0, 0, 0},
		{10, 1100, 2, 10, 0, -1},  // it moves, so a consumer is there
		{20, 1200, 2, 10, 10, -1}, // one queue does not
		{40, 1200, 2, 5, 30, 0},
		{90, 1200, 2, 0, 80, 0},
	} {
		g := worker.Group{Lag: 50, Passed: step.passed, OldestMS: step.oldestMS}
		h.follow(&g, began.Add(time.Duration(step.second)*time.Second))
		if g.PerSecond != step.perSecond || g.Stuck != time.Duration(step.stuck)*time.Second || g.Online != step.online {
			t.Errorf("second %d: %+v", step.second, g)
		}
	}
}

func TestTheLastCommitOfAMemberThatHasLeftHidesNothing(t *testing.T) {
	var h groupHistory

	began := time.Now()
	h.follow(&worker.Group{Online: 1, Passed: 100}, began)

	for _, since := range []time.Duration{30 * time.Second, 35 * time.Second, 50 * time.Second} {
		g := worker.Group{Lag: 5, Passed: 200}
		h.follow(&g, began.Add(since))

		if !g.Empty() || g.Still != since-30*time.Second || g.Unlisted != since {
			t.Errorf("after %s: %+v", since, g)
		}
	}
}
