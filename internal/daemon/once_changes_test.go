package daemon_test

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/daemon"
)

func TestAPassNamesEveryChangeAndNothingElse(t *testing.T) {
	for count, want := range map[string]string{
		"released": "Released the units of 3 buyers", "resent": "Resent 3", "sent_early": "Sent 3", "order_created": "Confirmed 3",
		"withheld": "Took 3 units off sale", "restored": "Put 3 withheld units back", "returned": "3 cancelled orders", "served": "3 orders",
		"raised": "3 steps", "repaired": "Repaired 3", "reindexed": "3 other updates", "a count of tomorrow": "3 other updates",
		"seen": "", "deferred": "", "halted": "", "send_blocked": "", "failed": "", "scopes": "", "findings": "", "waiting": "",
	} {
		lines := daemon.Verdict{Jobs: []daemon.JobVerdict{{Counts: map[string]int{count: 1}}, {Counts: map[string]int{count: 2}}}}.Changes()

		isRight := len(lines) == 0
		if want != "" {
			isRight = len(lines) == 1 && strings.Contains(lines[0].EN, want)
		}
		if !isRight {
			t.Errorf("%s: got %v, want %q", count, lines, want)
		}
	}
}
