package monitor

import (
	"testing"
	"time"

	"github.com/seckill/reconciler/internal/pass"
	"github.com/seckill/reconciler/internal/returns"
	"github.com/seckill/reconciler/internal/stores/pgstore"
)

func TestARestartKeepsAConsumerGroupsState(t *testing.T) {
	for name, c := range map[string]struct {
		before, after pass.Group
		drains        bool
	}{
		"still stuck":    {pass.Group{Lag: 9, OldestMS: 1, Stuck: time.Hour}, pass.Group{Online: 1, Lag: 9, OldestMS: 1}, false},
		"moving again":   {pass.Group{Lag: 9, OldestMS: 1, Stuck: time.Hour}, pass.Group{Online: 1, Lag: 9, OldestMS: 2}, true},
		"too slow":       {pass.Group{Lag: 900, OldestMS: 1, PerSecond: 1}, pass.Group{Online: 1, Lag: 900, OldestMS: 2}, false},
		"redeployed too": {pass.Group{Lag: 9, OldestMS: 1, PerSecond: 1}, pass.Group{Lag: 9, OldestMS: 2}, true},
	} {
		h := inheritance{at: time.Now(), groups: []pass.Group{c.before}}
		if g := h.continueGroups([]pass.Group{c.after}, h.at)[0]; g.Drains(time.Minute) != c.drains {
			t.Errorf("%s: %+v, want drains=%v", name, g, c.drains)
		}
	}
}

func TestARestartKeepsABlockedReturn(t *testing.T) {
	b := blockedReturns{
		inherited:   []pgstore.BlockedReturns{{Reason: string(returns.ReasonHeld), Units: 1, Longest: time.Hour}},
		inheritedAt: time.Now(), startup: 25 * time.Second,
	}
	reason := returns.ReasonGrace
	for elapsed := time.Duration(0); elapsed < 3*time.Minute; elapsed += 10 * time.Second {
		got := b.follow([]returns.Wait{{Reason: reason, IDs: []string{"a"}}}, b.inheritedAt.Add(elapsed))
		if len(got) != 1 || got[0].Longest != time.Hour+elapsed {
			t.Fatalf("after %s: %+v", elapsed, got)
		}
		reason = returns.ReasonHeld
	}
	if got := b.follow(nil, b.inheritedAt.Add(time.Hour)); len(got) > 0 {
		t.Errorf("after the return: %+v", got)
	}
}
