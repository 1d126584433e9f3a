package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/config"
	"github.com/seckill/reconciler/internal/report/inspect"
	"github.com/seckill/reconciler/internal/stores/redisstore"
	"github.com/seckill/reconciler/reservation"
)

func TestStatusKeepsItsInternalsForTrouble(t *testing.T) {
	t.Parallel()

	scope := reservation.Scope{ActivityID: "10001", SKUID: "88001", Version: 1}
	s := inspect.Status{Backlogs: []redisstore.Backlog{{Scope: scope, Pending: 1}}, Stocks: make([]redisstore.Snapshot, 1)}
	s.Lease.Held = true
	s.Mode.Configured = config.ModeAct
	for i := range 11 {
		s.Running = append(s.Running, inspect.RunningActivity{ActivityID: fmt.Sprint("campaign", i)})
	}

	for _, c := range []struct {
		level          string
		all, internals bool
		activities     int
	}{
		{inspect.Good, false, false, 10},
		{inspect.Good, true, true, 11},
		{inspect.Warn, false, true, 10},
	} {
		var out strings.Builder
		s.StatusSummary.Level = c.level
		if err := printStatus(&result{a: &app{stdout: &out}}, s, c.all); err != nil {
			t.Fatal(err)
		}

		for _, internal := range []string{"lease held by", "TO SEND", scope.Tag()} {
			if strings.Contains(out.String(), internal) != c.internals || strings.Count(out.String(), "campaign") != c.activities {
				t.Fatalf("%+v:\n%s", c, &out)
			}
		}
	}
}
