//go:build integration

package main

import (
	"strings"
	"testing"

	"github.com/seckill/reconciler/internal/dev/devstack/saletest"
)

func TestAPromptIsAskedAgainIfItsPlanHasChanged(t *testing.T) {
	t.Parallel()

	const tomorrow = " --sku tv --starts +24h --ends +26h --total "
	const addition = "sale supply $SKU --version 1 --add 3 --total-raised --reason delivery"

	for name, c := range map[string]struct{ before, line, meanwhile string }{
		"close":      {"", "sale close $ACTIVITY", addition},
		"reschedule": {"", "sale reschedule $SKU --version 1 --ends +5m", "sale pause $ACTIVITY"},
		"create":     {"", "sale create $SKU --version 2 --total 5 --starts now --ends +1h", addition},
		"roll":       {"", "sale roll $ACTIVITY", "sale reschedule $SKU --version 1 --longer-by 1h"},
		"replace": {
			"sale create $ACTIVITYx" + tomorrow + "10", "sale replace $ACTIVITYx" + tomorrow + "20",
			"sale create $ACTIVITYx --sku radio --starts +24h --ends +26h --total 5",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()

			s := newOwnShop(t, 1)
			if c.before != "" {
				s.run(exitDone, c.before)
			}

			s.wantSecondPrompt(c.line, c.meanwhile)
		})
	}

	t.Run("supply", func(t *testing.T) {
		t.Parallel()

		s := newTroubledShop(t, 1)
		s.sql(`UPDATE shop.stock SET total = 6`)
		s.wantSecondPrompt("sale supply $SKU --version 1 --withdraw 2 --reason damaged", "sale reschedule $SKU --version 1 --longer-by 1h")
	})
}

// wantSecondPrompt runs a command on a terminal, and a colleague's while the first waits for its answer.
func (s *ownShop) wantSecondPrompt(line, meanwhile string) {
	s.t.Helper()

	activity := "--activity " + s.scope.ActivityID
	line = strings.NewReplacer("$ACTIVITY", activity, "$SKU", activity+" --sku "+s.scope.SKUID).Replace(line)
	applied := func() bool {
		return saletest.Value[bool](s.t, s.db, `SELECT count(*) > 0 FROM seckill.audit_log WHERE actor = 'alice'`)
	}

	x := s.onTerminal(strings.Fields(line + " --actor alice")...)
	x.awaits("[y/N]")
	s.run(exitDone, meanwhile)

	x.forgets()
	x.types("y\n")
	x.awaits("the preview was out of date")
	x.awaits("[y/N]")
	if applied() {
		s.t.Fatalf("the outdated plan was applied:\n%s", x.screen())
	}

	x.types("y\n")
	if status := x.exits(); status != exitDone || !applied() {
		s.t.Errorf("the new plan was not applied, with status %d:\n%s", status, x.screen())
	}
}

// forgets clears the screen.
func (x *terminal) forgets() {
	x.mu.Lock()
	defer x.mu.Unlock()

	x.shown.Reset()
}

func TestACommandThatIsAlreadySoLeavesNoSecondEntry(t *testing.T) {
	t.Parallel()

	s := newOwnShop(t, 1)
	entries := func() int { return saletest.Value[int](t, s.db, `SELECT count(*) FROM seckill.audit_log`) }

	for _, line := range []string{"job pause fencer", "job resume fencer", "mode observe", "mode act", "sale hold $SKU --version 1", "sale unhold $SKU --version 1"} {
		before := entries()
		s.run(exitDone, line+" --reason first")
		s.run(exitDone, line+" --reason second", "already so")

		if n := entries() - before; n != 1 {
			t.Errorf("%s, twice: %d audit entries", line, n)
		}
	}
}
